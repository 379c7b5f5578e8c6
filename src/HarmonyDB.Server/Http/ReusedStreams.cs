using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace HarmonyDB.Server.Http;

/// <summary>
/// Makes up for a fault of Kestrel's (dotnet/aspnetcore issue 53736, seen in 10.0.12): when the caller makes room for
/// the rest of a large answer just as that is being sent, the stream can be left marked as one that waits for its turn
/// to send. A later request that uses it again never gets one: nothing of its answer leaves.
/// </summary>
/// <remarks>
/// The mark is a private field. Where there is none of its name any more, nothing is done; a test notices.
/// </remarks>
internal static class ReusedStreams
{
    private const string Namespace = "Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http2.";

    private static readonly Action<object>? Unmark = CreateUnmark();

    /// <summary>Whether the mark is where it is looked for.</summary>
    public static bool AreKnown => Unmark is not null;

    /// <summary>Takes the mark off a stream that a new request uses, before that has anything to send.</summary>
    public static void Begin(IFeatureCollection stream) => Unmark?.Invoke(stream);

    private static Action<object>? CreateUnmark()
    {
        const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
        Assembly kestrel = typeof(KestrelServer).Assembly;
        Type? stream = kestrel.GetType(Namespace + "Http2Stream");
        FieldInfo? output = stream?.GetField("_http2Output", Private);
        FieldInfo? mark = output?.FieldType.GetField("_isScheduled", Private);
        if (mark?.FieldType != typeof(bool) || !RuntimeFeature.IsDynamicCodeSupported)
        {
            return null;
        }

        // if (it is Http2Stream stream) stream._http2Output._isScheduled = false;
        var method = new DynamicMethod(
            nameof(Unmark), null, [typeof(object)], kestrel.ManifestModule, skipVisibility: true);
        ILGenerator code = method.GetILGenerator();
        Label isOther = code.DefineLabel();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Isinst, stream!);
        code.Emit(OpCodes.Brfalse_S, isOther);
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Castclass, stream!);
        code.Emit(OpCodes.Ldfld, output!);
        code.Emit(OpCodes.Ldc_I4_0);
        code.Emit(OpCodes.Stfld, mark);
        code.MarkLabel(isOther);
        code.Emit(OpCodes.Ret);
        return method.CreateDelegate<Action<object>>();
    }
}
