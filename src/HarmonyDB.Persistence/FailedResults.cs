using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace HarmonyDB.Persistence;

/// <summary>
/// Fails a write without counting against the circuit breaker. <c>AsyncWriteJournal</c> reads a write's results after
/// the breaker has seen the call succeed, and reports an exception from them as the write's failure.
/// </summary>
/// <remarks>
/// Settings cannot replace it. The default breaker never opens, but an application may turn it on, and a section
/// outside <c>akka.persistence.journal</c> inherits one that opens after ten failures. After a restore every running
/// actor has a conflict, which would then stop all writes. A result in the list is no alternative: Akka.Persistence
/// takes it for a rejection, and lets the fenced actor continue. The test
/// <c>ConflictsAndAdapterFailures_DoNotOpenABreakerThatIsOn</c> fails if a new Akka.NET reads the results earlier.
/// </remarks>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
internal class FailedResults : DispatchProxy
{
    private Exception? _cause;

    /// <summary>Results that throw when they are read.</summary>
    public static IImmutableList<Exception?> Of(Exception cause)
    {
        IImmutableList<Exception?> results = Create<IImmutableList<Exception?>, FailedResults>();
        ((FailedResults)results)._cause = cause;
        return results;
    }

    /// <inheritdoc/>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => throw _cause!;
}
