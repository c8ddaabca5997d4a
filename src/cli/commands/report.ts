// `skein report FOLDER`: writes a page with plots about a lab or a run.
import type { Command } from 'commander'
import type { CommandContext, ExitCode } from '../context.js'
import { withProgress } from '../output/progress.js'

interface ReportOptions {
  readonly out?: string
}

export function addReport(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  program
    .command('report')
    .argument('<folder>', 'folder of `skein lab` or of a run, as in runs/trio')
    .summary('writes a page with tables and plots for a lab or a run')
    .description(
      'Writes report.html, a single file that you can send to anyone, its table as table.md, and every plot as SVG and PNG: loss against updates, tokens, time and bytes, who trained what and when, staleness, clusters and peers. For a run in progress it shows the results so far; on a machine that joined a run, it shows what that machine trained.',
    )
    .option('--out <dir>', 'folder for the report; example: --out report (default: the folder itself)')
    .addHelpText(
      'after',
      '\nExamples:\n  skein report runs/trio\n  skein report runs/heterogeneity --out report',
    )
    .action(async (folder: string, { out = folder }: ReportOptions) => {
      const { io } = context
      const { writeReport } = await import('../../lab/report/report.js')
      const { page, plots } = await withProgress(io, 'drawing', (progress) =>
        writeReport(folder, out, progress),
      )
      io.stdout.write(`${page}\nplots: ${plots}\n`)
      exit(0)
    })
}
