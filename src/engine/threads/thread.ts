// The program of the training thread.
import { openPlanned } from '../memory/open-planned.js'
import { serve } from './serving.js'

serve(openPlanned)
