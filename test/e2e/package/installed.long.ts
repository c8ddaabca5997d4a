// Whoever installs skein, from its archive or from git, gets the command, the ready-made swarms, and the typed library.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { recordsOfRun } from '../../../src/lab/report/run-records.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { install } from '../../support/installed-package.js'

const run = (cwd: string, program: string, ...args: string[]): string =>
  execFileSync(program, args, { cwd, encoding: 'utf8', stdio: 'pipe' })

/** Commits the project's files to a new repository, so that uncommitted changes are tested too. @returns its URL */
function commitTo(repository: string): string {
  const root = fileURLToPath(packageRoot)
  const files = run(root, 'git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0')
  for (const file of files)
    if (file !== '' && existsSync(join(root, file))) cpSync(join(root, file), join(repository, file))
  const git = (...args: string[]) =>
    run(repository, 'git', '-c', 'user.name=test', '-c', 'user.email=', ...args)
  git('init')
  git('add', '--all')
  git('commit', '--quiet', '--no-gpg-sign', '--message', 'Test')
  return `git+${pathToFileURL(repository)}`
}

for (const origin of ['its archive', 'git'])
  describe(`skein, installed from ${origin},`, () => {
    let [temporary, folder, skein] = ['', '', '']
    before(() => {
      temporary = mkdtempSync(join(tmpdir(), 'skein-installed-'))
      folder = join(temporary, 'project')
      mkdirSync(folder)
      skein = install(folder, origin === 'git' ? commitTo(join(temporary, 'repository')) : undefined)
    })
    after(() => rmSync(temporary, { recursive: true, force: true }))

    it('trains three peers, and resumes their run', async () => {
      const up = 'up --out runs/trio --set run.model.preset=nano --set run.localSteps=20'.split(' ')
      run(folder, skein, ...up, '--stop-after', '2')
      run(folder, skein, ...up, '--resume', '--stop-after', '3')
      const finished = recordsOf(await recordsOfRun(join(folder, 'runs/trio')), 'run-finished')
      assert.ok(finished.some(({ versions }) => versions >= 3))
    })

    it('can be imported, and has its types', () => {
      const program = "import { createPeer } from 'skein'; console.log(typeof createPeer)"
      assert.equal(run(folder, process.execPath, '--input-type=module', '-e', program), 'function\n')
      assert.ok(existsSync(join(folder, 'node_modules/skein/dist/src/index.d.ts')))
    })
  })
