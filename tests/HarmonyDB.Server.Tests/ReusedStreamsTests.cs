using System.Reflection;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Http;
using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Kestrel uses a stream again for a later request, with a mark that it can have forgotten there.</summary>
public sealed class ReusedStreamsTests
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task StreamThatSeemsToWaitForItsTurn_AnswersItsNextRequest(bool hasTls)
    {
        using var authority = new TestAuthority();
        authority.Issue("server", TestAuthority.ForServers).Dispose();
        var streams = new List<IFeatureCollection>();
        var methods = new RpcMethodTable(RpcReflection.Descriptor.Services, [new NotingMethod(streams)]);
        var options = new HarmonyServerOptions { Port = 0, Tls = hasTls ? authority.Server(asksClients: false) : null };
        await using var server = await HarmonyServer.StartAsync(new FakeDatabase(), methods, options, default);
        var patience = TimeSpan.FromSeconds(20);
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [server.Url.ToString()],
            Tls = authority.Client(null),
            RequestTimeout = patience,
            ConnectTimeout = patience,
        });

        Assert.True(
            ReusedStreams.AreKnown,
            "Kestrel has changed: see whether dotnet/aspnetcore issue 53736 is closed, "
                + "and ReusedStreams is of use still.");
        do
        {
            await client.StatusAsync();
            Mark(streams[^1]);
            await client.StatusAsync();
        }
        while (!ReferenceEquals(streams[^1], streams[^2]));
    }

    // As the race leaves it.
    private static void Mark(IFeatureCollection stream)
    {
        var output = Field(stream.GetType(), "_http2Output").GetValue(stream)!;
        Field(output.GetType(), "_isScheduled").SetValue(output, true);
    }

    private static FieldInfo Field(Type type, string name) =>
        type.GetField(name, Private) ?? Field(type.BaseType!, name);

    private sealed class NotingMethod(List<IFeatureCollection> streams) : RpcMethod("/etcdserverpb.Maintenance/Status")
    {
        public override async Task InvokeAsync(RpcCall call)
        {
            await call.ReadOnlyMessageAsync(StatusRequest.Parser);
            streams.Add(call.Http.Features);
            call.Write(new StatusResponse());
        }
    }
}
