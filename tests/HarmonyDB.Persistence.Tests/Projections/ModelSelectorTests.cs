using Akka.Persistence.Query;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>A read model whose index has another selector under the same version.</summary>
public sealed class ModelSelectorTests(ProjectionHost host) : IClassFixture<ProjectionHost>
{
    private static readonly DictionaryDefinition<long, string> Names = new("names");

    [Fact]
    public async Task ChangedSelector_FailsTheProjection_WithTheRemedy()
    {
        var plugins = Plugins.Add(host.System);
        string name = plugins.Identifier;
        await plugins.WriteAsync("a", 1, "Ada");
        await using (var old = new OtherNode(plugins))
        {
            await old.Run(new Model(plugins, text => text)).WaitAsync(name, 1).WaitAsync(Plugins.Timeout);
        }

        var projections = new HarmonyProjections(host.System);
        projections.Start(new Model(plugins, text => text.ToUpperInvariant()));

        ProjectionStatus failed = await projections.UntilAsync(name, status => status.Failure is not null);
        Assert.Contains("Raise the projection's version", failed.Failure!.Error, StringComparison.Ordinal);
    }

    private sealed class Model : ReadModelProjection
    {
        public Model(Plugins plugins, Func<string, string> selector)
            : base(plugins.Identifier, 1)
        {
            JournalPluginId = plugins.JournalId;
            Indexes = [new IndexDefinition<string, string>(Names, "name", selector)];
        }

        public override ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken) =>
            model.Open(Names).SetAsync(envelope.SequenceNr, $"{envelope.Event}", null, cancellationToken);
    }
}
