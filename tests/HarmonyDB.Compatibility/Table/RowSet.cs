using System.Text;
using HarmonyDB.Client;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>The rows of one feature. Every subclass that is compiled is part of the table.</summary>
/// <param name="since">The first release that can compile them, as in the name of their directory.</param>
internal abstract class RowSet(string since)
{
    public Version Since { get; } = Version.Parse(since);

    /// <summary>The services of the running host. They are set before <see cref="Rows"/> is called.</summary>
    public IServiceProvider Services { get; set; } = null!;

    protected IHarmonyDb Db => Services.GetRequiredService<IHarmonyDb>();

    /// <summary>Adds what the rows need to a host that runs these sets.</summary>
    public virtual void AddServices(IServiceCollection services, NodeSettings node, RowSet[] sets)
    {
    }

    public abstract IEnumerable<Row> Rows();

    protected static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    protected static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
