// The program of the thread for jobs on a large model's vectors.
import { parentPort } from 'node:worker_threads'
import { answeringJobs } from '../../base/node/job-calls.js'
import { serve } from '../../base/node/thread-calls.js'
import { jobs } from '../../protocol/vectors/jobs/jobs.js'

serve(parentPort, { job: answeringJobs(jobs) })
