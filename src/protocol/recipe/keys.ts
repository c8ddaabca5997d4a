// The keys of `run` whose defaults the recipe replaces.

/** A run that an earlier release founded does not list these keys in `run.given`, even if its swarm file sets them. */
export const laterRecipeKeys = ['inner.beta1', 'inner.beta2'] as const

export const recipeKeys = [
  'align',
  'data.shards',
  'inner.batch',
  ...laterRecipeKeys,
  'inner.learningRate',
  'inner.method',
  'inner.minLearningRate',
  'inner.warmupSteps',
  'inner.weightDecay',
  'localSteps',
  'outer.bufferSize',
  'outer.learningRate',
  'outer.momentum',
  'validation.everyVersions',
] as const
export type RecipeKey = (typeof recipeKeys)[number]
