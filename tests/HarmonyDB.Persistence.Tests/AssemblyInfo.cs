using Xunit;

// Some tests measure the allocations of the process, and the nodes have enough threads of their own.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
