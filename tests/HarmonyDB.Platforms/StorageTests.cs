using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace HarmonyDB.Platforms;

/// <summary>Runs the tests of HarmonyDB.Storage.Tests in this process, with xUnit's own framework.</summary>
internal sealed class StorageTests
    : Xunit.LongLivedMarshalByRefObject, IMessageSink, ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
{
    private readonly List<ITestCase> _cases = [];
    private readonly TaskCompletionSource _discovered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<ITestAssemblyFinished> _finished =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Runs the tests whose names contain one of <paramref name="names"/>; all, if there is none.</summary>
    public static async Task<int> RunAsync(string[] names)
    {
        var assembly = Assembly.Load("HarmonyDB.Storage.Tests");
        var run = new StorageTests();
        using var framework = new XunitTestFramework(new NullMessageSink());
        framework.GetDiscoverer(Reflector.Wrap(assembly)).Find(includeSourceInformation: false, run, run);
        await run._discovered.Task;

        bool IsChosen(ITestCase test) =>
            names.Length == 0 || names.Any(name => test.DisplayName.Contains(name, StringComparison.Ordinal));
        framework.GetExecutor(assembly.GetName()).RunTests(run._cases.Where(IsChosen), run, run);
        ITestAssemblyFinished result = await run._finished.Task;
        int passed = result.TestsRun - result.TestsFailed - result.TestsSkipped;
        Console.WriteLine($"storage: {passed} passed, {result.TestsFailed} failed, {result.TestsSkipped} skipped");
        return passed > 0 && result.TestsFailed == 0 ? 0 : 1;
    }

    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestCaseDiscoveryMessage found:
                _cases.Add(found.TestCase);
                break;
            case IDiscoveryCompleteMessage:
                _discovered.SetResult();
                break;
            case ITestFailed failed:
                Console.WriteLine($"FAILED: {failed.Test.DisplayName}\n{failed.Messages[0]}\n{failed.StackTraces[0]}");
                break;
            case ITestAssemblyFinished finished:
                _finished.SetResult(finished);
                break;
        }

        return true;
    }

    // Every option has its default.
    public TValue GetValue<TValue>(string name) => default!;

    public void SetValue<TValue>(string name, TValue value)
    {
    }
}
