using System.Diagnostics;
using System.Reflection;
using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Persistence;

/// <summary>Tells a rule's rejections from failures of the database and from bugs.</summary>
internal static class RuleExceptions
{
    /// <summary>The failure of the database or the process in what a rule has thrown; null if there is none.</summary>
    public static Exception? FailureIn(Exception? thrown) => thrown switch
    {
        null or UniqueIndexException => null,
        HarmonyException or OperationCanceledException or OutOfMemoryException => thrown,
        AggregateException several => several.InnerExceptions.Select(FailureIn).FirstOrDefault(e => e is not null),
        _ => FailureIn(thrown.InnerException),
    };

    /// <summary>Whether it shows a mistake in the rule's code, and no decision of the rule.</summary>
    public static bool IsBug(Exception thrown) => thrown switch
    {
        NullReferenceException or ArgumentNullException or InvalidCastException or ArrayTypeMismatchException
            or IndexOutOfRangeException or DivideByZeroException or SwitchExpressionException or UnreachableException
            or NotImplementedException or ObjectDisposedException or TypeInitializationException or TypeLoadException
            or MemberAccessException or RuleMisuseException => true,

        // Applications reject with these too, so it depends on who has thrown them.
        ArgumentException or InvalidOperationException or KeyNotFoundException or NotSupportedException =>
            IsThrowHelperOfRuntime(thrown.TargetSite),
        AggregateException several => several.InnerExceptions.Any(IsBug),
        _ => false,
    };

    // Only a method that does nothing but throw is certain: the JIT can inline a rule's code into any other. A helper
    // such as ArgumentOutOfRangeException.ThrowIfNegative throws on behalf of its caller.
    private static bool IsThrowHelperOfRuntime(MethodBase? site) => site?.DeclaringType is { } type
        && site.Name.StartsWith("Throw", StringComparison.Ordinal)
        && !type.IsAssignableTo(typeof(Exception))
        && type.Assembly.FullName?.StartsWith("System.", StringComparison.Ordinal) == true;
}
