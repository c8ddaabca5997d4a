from skein.trainer.server import main

main()
