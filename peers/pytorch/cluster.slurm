#!/bin/bash
# Four nodes with eight GPUs each as one peer. In this folder:
#   sbatch cluster.slurm TICKET book.txt
#SBATCH --nodes=4
#SBATCH --ntasks-per-node=1
#SBATCH --gpus-per-node=8
#SBATCH --exclusive
#SBATCH --mem=0
#SBATCH --time=08:00:00

ticket=$1
shift

# This script runs on the first node. Rank 0 has to run there too, so each node gets its number from Slurm.
export MASTER_ADDR=$SLURMD_NODENAME MASTER_PORT=${MASTER_PORT:-29500}
node='exec torchrun --nnodes "$SLURM_NNODES" --node-rank "$SLURM_NODEID" --nproc-per-node "$SLURM_GPUS_ON_NODE" \
  --master-addr "$MASTER_ADDR" --master-port "$MASTER_PORT" train_group.py --fsdp "$@"'

# Every exchange passes through the run folder, so it belongs on the node's own disk, not in a home directory on the network.
out=${SLURM_TMPDIR:-${TMPDIR:-/tmp}}/skein-$SLURM_JOB_ID

# The peer leaves before Slurm's time is up, so that the script can still save the model.
exec skein join "$ticket" --out "$out" --for 7h50m -- srun --kill-on-bad-exit bash -c "$node" node "$@"
