name: GPU report
description: Send in the output of skein doctor --gpu, whether its checks passed or failed.
title: "GPU report: "
body:
  - type: input
    id: gpu
    attributes:
      label: GPU
      description: Give its model, its memory and the version of its driver.
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: Report
      description: Paste all that `skein doctor --gpu` printed. Paths in it may contain your user name, which you can remove.
      render: text
    validations:
      required: true
  - type: textarea
    id: setup
    attributes:
      label: Setup
      description: How did you install PyTorch or CUDA, if at all? Does skein run in a container or in WSL?
  - type: textarea
    id: training
    attributes:
      label: Training
      description: If you also trained on this GPU, give the command, the speed and any warnings. Leave out tickets and links to the live page.
