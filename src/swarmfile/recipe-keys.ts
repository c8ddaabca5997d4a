// The keys of `run` whose defaults the recipe replaces.

export const recipeKeys = [
  'align',
  'inner.learningRate',
  'inner.method',
  'inner.minLearningRate',
  'localSteps',
  'outer.bufferSize',
  'outer.learningRate',
  'outer.momentum',
  'validation.everyVersions',
] as const
export type RecipeKey = (typeof recipeKeys)[number]
