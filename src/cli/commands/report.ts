// `skein report FOLDER...`: writes a page with plots about a lab or a run, or compares several.

import type { Command } from 'commander'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { withProgress } from '../output/progress.js'

export function addReport(program: Command, { io }: CommandContext): void {
  program
    .command('report')
    .argument(
      '<folders...>',
      'folder of `skein lab` or of a run, as in runs/trio; several, or their parent, are compared',
    )
    .summary('plots a run or a lab, or compares several')
    .description(
      'Writes report.html, a single file that you can send to anyone, its table as table.md, and every plot as SVG and PNG: loss against updates, tokens, time and bytes, who trained what and when, staleness, clusters and peers. The curves also go to curves.csv and to a folder for TensorBoard. The latest comparison of `skein eval --compare` is shown with some of its questions and answers. Several runs are drawn in the same plots, with the settings that differ. For a run in progress it shows the results so far.',
    )
    .option(
      '--out <dir>',
      'folder for the report; example: --out report (default: the folder itself; for several runs: comparison)',
    )
    .addHelpText(
      'after',
      '\nExamples:\n  skein report runs/trio\n  skein report runs/trio runs/trio-2\n  skein report runs/heterogeneity --out report',
    )
    .action(async (folders: string[], { out }: { out?: string }) => {
      const { writeReport } = await import('../../lab/report/report.js')
      const { readComparison, runsInside } = await import('../../lab/report/comparison.js')
      const { comparisonLines } = await import('../output/comparison-lines.js')
      const { savedSwarm } = await import('../launch/saved-swarm.js')
      const [first] = folders
      const comparison =
        folders.length > 1 || runsInside(first).length > 0 ? await readComparison(folders, savedSwarm) : null
      const { page, plots, csv, tensorboard } = await withProgress(io, 'drawing', (progress) =>
        writeReport(comparison ?? first, out ?? (comparison ? 'comparison' : first), progress),
      )
      const lines = [
        ...(comparison ? comparisonLines(comparison, io.stdout.columns) : []),
        page,
        `plots: ${plots}`,
        `curves: ${csv}, or ${commandLine(['--logdir', tensorboard], 'tensorboard')}`,
      ]
      io.stdout.write(`${lines.join('\n')}\n`)
    })
}
