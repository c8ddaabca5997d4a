// Answers the questions that .ci/run and the workflow have about test/jobs.cjs: node .ci/jobs.cjs QUESTION [ARGUMENT]
const { execFileSync } = require('node:child_process')
const { jobs, jobsGuarding } = require('../test/support/suites.cjs')

function refuse(message) {
  console.error(message)
  process.exit(2)
}

const git = (...args) =>
  execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity })
    .split('\0')
    .filter(Boolean)

/** Includes uncommitted changes, new files, and both names of a file that has moved. */
function changedSince(commit) {
  try {
    const tracked = git('diff', '--name-only', '--no-renames', '-z', '--end-of-options', commit, '--')
    return [...tracked, ...git('ls-files', '--others', '--exclude-standard', '-z')]
  } catch ({ stderr, message }) {
    const reason = (stderr || message).trim()
    refuse(
      `git cannot compare with "${commit}": ${reason}\ngive a commit of this clone, such as HEAD or origin/main`,
    )
  }
}

const row = (name, text) => `${name.padEnd(10)} ${`${jobs[name].minutes} min`.padStart(6)}  ${text}`

const answers = {
  list: () => Object.entries(jobs).map(([name, { checks }]) => row(name, checks)),

  installs(name) {
    if (!Object.hasOwn(jobs, name))
      refuse(`there is no job "${name}"; choose from\n${answers.list().join('\n')}`)
    return [jobs[name].installs.join(' ')]
  },

  affected(commit) {
    const rows = [...jobsGuarding(changedSince(commit))].map(([name, [first, ...more]]) =>
      row(name, more.length === 0 ? first : `${first} and ${more.length} more`),
    )
    return rows.length > 0 ? rows : [`nothing has changed since ${commit}`]
  },

  /** For the workflow. A timeout only ends a job that hangs. */
  matrix: () => [
    JSON.stringify(Object.entries(jobs).map(([job, { minutes }]) => ({ job, timeout: 6 * minutes }))),
  ],
}

const [question, argument] = process.argv.slice(2)
console.log(answers[question](argument).join('\n'))
