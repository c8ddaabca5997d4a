"""The trainer that skein starts and sends batches to: for the engine `torch`, and for models of transformers."""
