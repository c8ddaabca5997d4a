// Runs build steps side by side from an npm script, and fails if one fails: node src/build/side-by-side.mjs STEP...
import { exec } from 'node:child_process'

const tsc = (project) => `node node_modules/typescript-native/bin/tsc -p ${project}`
const steps = {
  types: ['.', 'src/views/web/browser', 'src/peer/tab'].map(tsc).join(' && '),
  declarations: tsc('src/build'),
  bundle: 'node src/build/bundle.mjs',
  lint: 'biome check',
  layers: 'npm run --silent layers',
}

for (const step of process.argv.slice(2))
  exec(steps[step], { maxBuffer: Infinity }, (error, stdout, stderr) => {
    process.stdout.write(stdout + stderr)
    if (error === null) return
    console.log(`${step} failed: ${steps[step]}`)
    process.exitCode = 1
  })
