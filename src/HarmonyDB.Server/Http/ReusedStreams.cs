using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace HarmonyDB.Server.Http;

/// <summary>
/// Works around a Kestrel bug (dotnet/aspnetcore issue 53736, seen in 10.0.12). If the caller opens its flow control
/// window for the rest of a large response just as that is being sent, the stream can stay marked as scheduled for
/// sending. A later request that reuses the stream is then never scheduled, and its response is never sent.
/// </summary>
/// <remarks>
/// The mark is a private field. If no field has that name any more, nothing is done, and a test fails.
/// </remarks>
internal static class ReusedStreams
{
    private const string Namespace = "Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http2.";

    private static readonly Action<object>? Unmark = CreateUnmark();

    /// <summary>Whether the field was found.</summary>
    public static bool AreKnown => Unmark is not null;

    /// <summary>Clears the mark of a stream that a new request uses, before it has anything to send.</summary>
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
