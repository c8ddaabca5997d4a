// The keys of `run` whose defaults the recipe replaces.

export const recipeKeys = [
  'align',
  'data.shards',
  'inner.batch',
  'inner.beta1',
  'inner.beta2',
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
