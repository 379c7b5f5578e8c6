using System.Reflection;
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
        if (mark?.FieldType != typeof(bool))
        {
            return null;
        }

        object unmarked = false;
        return features =>
        {
            if (stream!.IsInstanceOfType(features))
            {
                mark.SetValue(output!.GetValue(features), unmarked);
            }
        };
    }
}
