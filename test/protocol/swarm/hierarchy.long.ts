// Runs the property tests of hierarchical runs.
import { describeHierarchyLaws } from './hierarchy-laws.js'
import { parts } from './parts.js'

describeHierarchyLaws(parts(1, 10))
