using System.Globalization;
using Akka.Actor.Setup;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using HarmonyDB.Configuration;
using HarmonyDB.Coordination;

namespace HarmonyDB.Hosting;

/// <summary>
/// The settings under <c>akka.coordination.lease.harmony</c>, for <c>WithHarmonyLease</c>. An instance is also the
/// <c>LeaseImplementation</c> of a singleton, a shard region or <c>LeaseMajorityOption</c>, which read only its path.
/// </summary>
public sealed class HarmonyLeaseOption : LeaseOptionBase
{
    /// <summary><c>database</c>: the name of the database that holds the leases. Default: the unnamed one.</summary>
    public string? Database { get; set; }

    /// <summary><c>key-prefix</c>: what precedes a lease's name in its key. Default: <c>/akka/leases/</c>.</summary>
    public string? KeyPrefix { get; set; }

    /// <summary>
    /// <c>heartbeat-timeout</c>: how long after its last renewal a lease is free for another owner; 1 s to 1 day. The
    /// holder loses it after 80 % of this. Default: 15 s.
    /// </summary>
    public TimeSpan? HeartbeatTimeout { get; set; }

    /// <summary>
    /// <c>heartbeat-interval</c>: the time between renewals, under half of the timeout. Default: 2 s.
    /// </summary>
    public TimeSpan? HeartbeatInterval { get; set; }

    /// <summary><c>lease-operation-timeout</c>: the longest that acquiring or releasing takes. Default: 10 s.</summary>
    public TimeSpan? LeaseOperationTimeout { get; set; }

    /// <inheritdoc/>
    public override string ConfigPath => HarmonyLease.ConfigPath;

    /// <inheritdoc/>
    public override Type Class => typeof(HarmonyLease);

    /// <summary>Adds the lease with these settings. They are checked at the host's start, with all others.</summary>
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        (string Name, string? Value)[] settings =
        [
            ("database", Database),
            ("key-prefix", KeyPrefix),
            ("heartbeat-timeout", TextOf(HeartbeatTimeout)),
            ("heartbeat-interval", TextOf(HeartbeatInterval)),
            ("lease-operation-timeout", TextOf(LeaseOperationTimeout)),
        ];
        IEnumerable<string> lines = settings.Where(setting => setting.Value is not null)
            .Select(setting => $"{ConfigPath}.{setting.Name} = {HarmonyDbOptions.Quote(setting.Value!)}");
        builder.AddHocon(HarmonyConfig.Parse(string.Join('\n', lines)), HoconAddMode.Prepend);
        HostedDatabases.Of(builder).AddLease();
    }

    private static string? TextOf(TimeSpan? time) =>
        time is { } given ? string.Create(CultureInfo.InvariantCulture, $"{(long)given.TotalMilliseconds}ms") : null;
}
