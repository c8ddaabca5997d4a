// Loaded by mocha for the long tests in virtual time: they use the cores while the tests in real time wait.
import os from 'node:os'

os.setPriority(os.constants.priority.PRIORITY_LOW)
