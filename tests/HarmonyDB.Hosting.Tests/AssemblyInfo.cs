using Xunit;

// The tests read and set the exit code and the working directory of the process.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
