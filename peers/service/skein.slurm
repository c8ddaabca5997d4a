#!/bin/bash
# Makes the nodes of a job one cluster of a run, named after the job. In a folder that all nodes share:
#   sbatch --nodes 4 --time 8:00:00 skein.slurm TICKET-FILE [options of skein join]
# Each peer uses all GPUs that it sees. Request them from sbatch, as in --gpus-per-node 4.
#SBATCH --job-name=hpc
#SBATCH --ntasks-per-node=1
#SBATCH --exclusive
#SBATCH --mem=0
#SBATCH --requeue
#SBATCH --open-mode=append
# Jobs of the same name take turns, and each continues from the folders of the one before.
#SBATCH --dependency=singleton
# The peers save and leave two minutes before the time limit.
#SBATCH --signal=TERM@120

# The run may have ended while this job was queued. Its peers would then use up their time waiting.
# With exit code 6 the run goes on, but the ticket is closed. Peers that have joined before do not need it.
skein status "@${1:?give the file that contains the ticket}" >/dev/null || { code=$?; [ $code = 6 ] || exit $code; }

# With this secret, the job's nodes know each other, and exchange their gradients with NCCL.
SKEIN_TEAM_KEY=$(head -c 32 /dev/urandom | base64)
export SKEIN_TEAM_KEY

# Workers never vote, so the run keeps its leader when the job is preempted.
exec srun --cpu-bind=none --kill-on-bad-exit=0 --wait=0 --output=slurm-%j-%t.out --open-mode=append bash -c '
  name=$SLURM_JOB_NAME-$SLURM_PROCID
  [ -e "runs/$name/peers" ] && set -- --resume "$@"
  exec skein join "@$0" --cluster "$SLURM_JOB_NAME" --name "$name" --out "runs/$name" --role worker --device all "$@"' "$@"
