// The common part of the workers of tests/bench/runbook.sh.
const { spawn } = require('child_process');
const net = require('net');

exports.steps = Number(process.env.STEPS);

// Run one step as a child process.
exports.step = (number) => new Promise((resolve, reject) => {
  spawn(process.env.STEP, [String(number)], { stdio: 'ignore' })
    .on('error', reject)
    .on('exit', (status) => status === 0 ? resolve() : reject(new Error(`status ${status}`)));
});

// For each request "VERB ID", call verbs[VERB](ID), and respond with "ok" or the error.
exports.serve = (verbs) => net.createServer((socket) => {
  socket.once('data', async (request) => {
    const [verb, id] = request.toString().trim().split(' ');
    socket.end(await verbs[verb](id).then(() => 'ok\n', (error) => `${error}\n`));
  });
}).listen(Number(process.env.PORT), '127.0.0.1');
