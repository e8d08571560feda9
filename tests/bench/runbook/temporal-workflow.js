// The workflow of temporal.js. Local activities would be faster, but Temporal does not store the
// result of each before it starts the next, so a crash would repeat finished steps.
const { proxyActivities } = require('@temporalio/workflow');

const { step } = proxyActivities({ startToCloseTimeout: '1m', retry: { maximumAttempts: 1 } });

exports.runbook = async (steps) => {
  for (let i = 1; i <= steps; i++) await step(i);
};
