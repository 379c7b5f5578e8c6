using System.Diagnostics;
using Google.Protobuf.Reflection;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Metrics;
using static HarmonyDB.Server.Metrics.PrometheusText;

namespace HarmonyDB.Server.Rpc;

/// <summary>Counts a server's calls, gRPC and JSON alike, under the names and labels that etcd uses.</summary>
/// <remarks>Thread-safe. Counting neither locks nor allocates.</remarks>
internal sealed class RpcMetrics(IEnumerable<MethodDescriptor> methods)
{
    private const string Started = "grpc_server_started_total";
    private const string Handled = "grpc_server_handled_total";
    private const string Handling = "grpc_server_handling_seconds";

    // As gRPC for Go spells them, by number.
    private static readonly string[] CodeNames = [.. Enum.GetValues<GrpcStatusCode>().Select(code => code switch
    {
        GrpcStatusCode.Ok => "OK",
        GrpcStatusCode.Cancelled => "Canceled",
        _ => code.ToString(),
    })];

    private readonly Dictionary<string, Method> _methods = methods.ToDictionary(
        method => $"/{method.Service.FullName}/{method.Name}", method => new Method(method), StringComparer.Ordinal);

    private long _sentBytes;
    private long _receivedBytes;

    /// <summary>Counts the start of a call. Paths that the API does not declare are not counted.</summary>
    public Call Start(string path)
    {
        Method? method = _methods.GetValueOrDefault(path);
        method?.Start();
        return new Call(method, Stopwatch.GetTimestamp());
    }

    /// <summary>Counts a gRPC message to a client.</summary>
    public void Sent(long bytes) => Interlocked.Add(ref _sentBytes, bytes);

    /// <summary>Counts a gRPC message from a client.</summary>
    public void Received(long bytes) => Interlocked.Add(ref _receivedBytes, bytes);

    public void Write(PrometheusText text)
    {
        // Ends are read before starts, so that their difference, the calls in progress, is never negative.
        text.Family(Handled, Counter, "Calls that have ended, by status code.");
        foreach (Method method in _methods.Values)
        {
            for (int code = 0; code < CodeNames.Length; code++)
            {
                if (Volatile.Read(ref method.Ended[code]) is var count && (count > 0 || code == 0))
                {
                    text.Sample(Handled, $"grpc_code=\"{CodeNames[code]}\",{method.Labels}", count);
                }
            }
        }

        text.Family(Started, Counter, "Calls that have started.");
        foreach (Method method in _methods.Values)
        {
            text.Sample(Started, method.Labels, method.Starts);
        }

        text.Family(Handling, Histogram, "Time from the start of a call to its end.");
        foreach (Method method in _methods.Values.Where(method => method.Starts > 0))
        {
            method.Durations.Write(text, Handling, method.Labels);
        }

        text.Single(
            "etcd_network_client_grpc_sent_bytes_total",
            Counter,
            "Bytes of gRPC messages sent to clients.",
            Volatile.Read(ref _sentBytes));
        text.Single(
            "etcd_network_client_grpc_received_bytes_total",
            Counter,
            "Bytes of gRPC messages received from clients.",
            Volatile.Read(ref _receivedBytes));
    }

    /// <summary>A call in progress.</summary>
    internal readonly struct Call(Method? method, long startedAt)
    {
        public void End(GrpcStatusCode code)
        {
            if (method is not null)
            {
                method.Durations.Record(Stopwatch.GetElapsedTime(startedAt).TotalSeconds);
                Interlocked.Increment(
                    ref method.Ended[(uint)code < CodeNames.Length ? (int)code : (int)GrpcStatusCode.Unknown]);
            }
        }
    }

    internal sealed class Method(MethodDescriptor method)
    {
        private long _starts;

        public string Labels { get; } =
            $"grpc_method=\"{method.Name}\",grpc_service=\"{method.Service.FullName}\",grpc_type=\"{TypeOf(method)}\"";

        public long Starts => Volatile.Read(ref _starts);

        public long[] Ended { get; } = new long[CodeNames.Length];

        public DurationHistogram Durations { get; } = new();

        public void Start() => Interlocked.Increment(ref _starts);

        private static string TypeOf(MethodDescriptor method) =>
            (method.IsClientStreaming, method.IsServerStreaming) switch
            {
                (false, false) => "unary",
                (false, true) => "server_stream",
                (true, false) => "client_stream",
                (true, true) => "bidi_stream",
            };
    }
}
