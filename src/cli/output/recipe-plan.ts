// What `skein plan` prints about the settings of a run from scratch, and the reason for each.

import { recipeChooses } from '../../protocol/recipe/choices.js'
import type { RecipeKey } from '../../protocol/recipe/keys.js'
import type { PlannedRecipe } from '../../protocol/recipe/pretraining.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { count } from '../../views/format/format.js'

export function recipeLines(recipe: PlannedRecipe | null, run: RunConfig): string[] {
  if (recipe === null) return []
  const { optimizer, learningRate, batchTokens, warmupSteps, weightDecay, steps } = recipe
  const line = (label: string, key: RecipeKey, value: string | number, reason: string) =>
    `  ${label.padEnd(18)}${value} (${recipeChooses(run, key) ? reason : `you set run.${key}`})`
  return [
    '',
    `the recipe, for ${count(steps)} steps on each machine if all are equally fast:`,
    line(
      'batch',
      'inner.batch',
      `${count(batchTokens)} tokens, ${run.inner.batch} sequences per machine`,
      'it grows with run.stop.tokens',
    ),
    line(
      'optimizer',
      'inner.method',
      optimizer,
      optimizer === 'muon'
        ? 'it needs fewer steps than AdamW'
        : 'Muon would cost too much at this batch size',
    ),
    line(
      'learning rate',
      'inner.learningRate',
      learningRate,
      "from the model's size, the batch and the steps",
    ),
    line('warm-up', 'inner.warmupSteps', `${warmupSteps} steps`, 'it grows with the steps of a large model'),
    line('weight decay', 'inner.weightDecay', weightDecay, 'the same for every size'),
  ]
}
