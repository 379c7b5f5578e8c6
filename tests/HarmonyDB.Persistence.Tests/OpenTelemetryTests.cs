using System.Diagnostics;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using Xunit;
using static HarmonyDB.Persistence.Tests.ProjectionCalls;

namespace HarmonyDB.Persistence.Tests;

/// <summary>What OpenTelemetry's SDK exports of a node that runs a projection.</summary>
[Collection(nameof(RunsAlone))]
[Trait("Speed", "Slow")]
public sealed class OpenTelemetryTests
{
    [Fact]
    public async Task Rebuild_GivesOneSpanABatch_AndEveryHistogramResolvesMilliseconds()
    {
        List<Activity> spans = [];
        List<Metric> metrics = [];
        await using var nodes = new TestNodes();
        using MeterProvider meters =
            Sdk.CreateMeterProviderBuilder().AddMeter("HarmonyDB").AddInMemoryExporter(metrics).Build();
        ActorSystem system = await nodes.StartAsync(
            akka => akka.WithHarmonyDb(nodes.In("local")).WithHarmonyPersistence().WithHarmonyCollections());
        await system.GetHarmonyCollections().NextAsync("ids");
        await new Plugins(system).WriteAsync("a", 1, Texts(0, 300));

        using (Sdk.CreateTracerProviderBuilder().AddSource("HarmonyDB").AddInMemoryExporter(spans).Build())
        {
            var projection = new Seen();
            new HarmonyProjections(system).Start(projection);
            await projection.ReachedTheEnd.Task.WaitAsync(TimeSpan.FromMinutes(1));
            await nodes.HostOf(system).Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        }

        Assert.InRange(spans.Count, 2, 30);
        Assert.All(spans, span => Assert.Equal("project seen", span.DisplayName));
        meters.ForceFlush();
        Metric[] histograms = [.. metrics.Where(metric => metric.MetricType == MetricType.Histogram)];
        Assert.Contains(histograms, metric => metric.Name == "harmonydb.projection.batch.duration");
        Assert.All(histograms, metric => Assert.Contains(0.001, BoundsOf(metric)));
        Assert.All(AllHistograms(), histogram => Assert.NotNull(histogram.Advice));
    }

    // Also those that have recorded nothing.
    private static List<Histogram<double>> AllHistograms()
    {
        List<Instrument> all = [];
        using var listener = new MeterListener { InstrumentPublished = (instrument, _) => all.Add(instrument) };
        listener.Start();
        return [.. all.OfType<Histogram<double>>().Where(histogram => histogram.Meter.Name == "HarmonyDB")];
    }

    private static IEnumerable<double> BoundsOf(Metric metric)
    {
        foreach (MetricPoint point in metric.GetMetricPoints())
        {
            foreach (HistogramBucket bucket in point.GetHistogramBuckets())
            {
                yield return bucket.ExplicitBound;
            }
        }
    }

    private sealed class Seen : ReadModelProjection
    {
        private static readonly SetDefinition<long> Numbers = new("numbers");

        public Seen()
            : base("seen") => MaxBatchSize = 100;

        public TaskCompletionSource ReachedTheEnd { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
        {
            await model.Open(Numbers).AddAsync(envelope.SequenceNr, cancellationToken);
            if (envelope.SequenceNr == 300)
            {
                ReachedTheEnd.TrySetResult();
            }
        }
    }
}
