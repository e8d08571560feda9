// The Temporal worker of tests/bench/runbook.sh.
const { rejects } = require('assert');
const { randomUUID } = require('crypto');
const { Client } = require('@temporalio/client');
const { NativeConnection, Worker } = require('@temporalio/worker');
const { serve, step, steps } = require('./serve');

const taskQueue = 'bench';
const resetPoints = new Map();
let client;

function run(workflowId) {
  return client.workflow.execute('runbook', {
    taskQueue, workflowId, args: [steps], requestEagerStart: true,
  });
}

// Find the workflow task that scheduled the failed step now, so that the search is not timed.
async function fail(id) {
  await rejects(run(id));
  const { events } = await client.workflow.getHandle(id).fetchHistory();
  const last = events.map((event) => event.activityTaskScheduledEventAttributes).findLast(Boolean);
  resetPoints.set(id, last.workflowTaskCompletedEventId);
}

async function resume(workflowId) {
  const { runId } = await client.workflowService.resetWorkflowExecution({
    namespace: 'default',
    workflowExecution: { workflowId },
    workflowTaskFinishEventId: resetPoints.get(workflowId),
    requestId: randomUUID(),
    reason: 'resume',
  });
  await client.workflow.getHandle(workflowId, runId).result();
}

async function main() {
  const connection = await NativeConnection.connect({ address: process.env.SERVER });
  const workflowsPath = require.resolve('./temporal-workflow');
  const worker = await Worker.create({
    connection, taskQueue, workflowsPath, activities: { step },
  });
  client = new Client({ connection });
  serve({ run, fail, resume });
  await worker.run();
}

main();
