/** A program in place of TRL. It saves its job in job.json, and hands in the model as it came. */
export const trlStandIn = `
const fs = require('node:fs')
if (process.argv.length < 4) console.log('2.0, TRL 1')
else {
  fs.writeFileSync('job.json', process.argv[3])
  const { model, out } = JSON.parse(process.argv[3])
  fs.cpSync(model, out, { recursive: true })
}`
