// Makes SIGUSR1 act like SIGTERM, in every process that imports this. Batch systems send it before their time limit, and
// Node would open its debugger, on a port where any account of the machine can take over the process.

process.on('SIGUSR1', () => process.kill(process.pid, 'SIGTERM'))
