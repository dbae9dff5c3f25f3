"""Network training: `run.train_network` runs a `job.TrainingJob`, with one trainer and a task for each network."""
