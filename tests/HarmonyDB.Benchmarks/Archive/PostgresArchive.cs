using System.Diagnostics;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Testing;
using Npgsql;

namespace HarmonyDB.Benchmarks.Archive;

/// <summary>A table of <see cref="OrderEvents"/> in a base backup and archived WAL, both compressed by zstd.</summary>
internal sealed class PostgresArchive(string parent, CancellationToken cancellationToken) : IDisposable
{
    private const string Tuning =
        "-c shared_buffers=1GB -c max_wal_size=16GB -c checkpoint_timeout=1h -c maintenance_work_mem=512MB "
        + "-c autovacuum=off -c hot_standby=off";

    private readonly PostgresServer _server = new(parent);

    public long Bytes =>
        new DirectoryInfo(_server.PathOf("archive")).EnumerateFiles("*", SearchOption.AllDirectories)
            .Sum(file => file.Length);

    /// <summary>Writes each stream's events, with a base backup after the first of them.</summary>
    public void Fill(int streams, int inBase, int inAll)
    {
        Restart("-c wal_level=minimal -c max_wal_senders=0");
        Load(streams, inBase);
        _server.Shell("mkdir -p archive/wal");
        Restart("-c archive_mode=on -c archive_command='zstd -q -1 %p -o ../archive/wal/%f.zst'");
        _server.BackUp("archive/base", "--format=tar", "--compress=zstd:1", "--wal-method=none");
        Append(streams, inBase + 1, inAll);

        // A clean stop archives the last segment.
        _server.Stop("primary", "fast");
        _server.Shell("rm -r primary");
    }

    /// <returns>The seconds until a new server accepts writes, and the events that it has.</returns>
    public async Task<(double Seconds, long Events)> RestoreAsync()
    {
        var clock = Stopwatch.StartNew();
        _server.Shell("mkdir -m700 copy && tar -xf archive/base/base.tar.zst -C copy && touch copy/recovery.signal");
        _server.Start("copy", _server.Port, $"{Tuning} -c restore_command='zstd -qdf ../archive/wal/%f.zst -o %p'");
        while (!File.ReadAllText(_server.PathOf("copy/postmaster.pid")).Contains("\nready", StringComparison.Ordinal))
        {
            await Task.Delay(20, cancellationToken);
        }

        (double Seconds, long Events) result = (clock.Elapsed.TotalSeconds, Count());
        _server.Stop("copy", "immediate");
        _server.Shell("rm -r copy");
        return result;
    }

    public void Dispose() => _server.Dispose();

    private void Restart(string settings)
    {
        _server.Stop("primary", "fast");
        _server.Start("primary", _server.Port, $"{Tuning} {settings}");
    }

    private NpgsqlConnection Connect()
    {
        var connection = new NpgsqlConnection($"{_server.ConnectionString};Pooling=false;Command Timeout=1800");
        connection.Open();
        return connection;
    }

    private long Count()
    {
        using NpgsqlConnection connection = Connect();
        using var count = new NpgsqlCommand("select count(*) from events", connection);
        return (long)count.ExecuteScalar()!;
    }

    private void Load(int streams, int each)
    {
        using NpgsqlConnection connection = Connect();
        using var create = new NpgsqlCommand(
            """begin; create table events (ordering bigserial, stream text collate "C", number bigint, data bytea)""",
            connection);
        create.ExecuteNonQuery();
        using (NpgsqlBinaryImporter rows =
            connection.BeginBinaryImport("copy events (stream, number, data) from stdin (format binary, freeze)"))
        {
            for (int stream = 0; stream < streams; stream++)
            {
                cancellationToken.ThrowIfCancellationRequested();
                for (int number = 1; number <= each; number++)
                {
                    rows.WriteRow(StreamLoads.NameOf(stream), (long)number, OrderEvents.Data(stream, number));
                }
            }

            rows.Complete();
        }

        using var index = new NpgsqlCommand(
            "alter table events add primary key (ordering), add unique (stream, number); commit", connection);
        index.ExecuteNonQuery();
    }

    private void Append(int streams, int first, int last)
    {
        using NpgsqlConnection connection = Connect();
        using var insert = new NpgsqlCommand(
            "insert into events (stream, number, data) select unnest($1), $2, unnest($3)", connection);
        for (int number = first; number <= last; number++)
        {
            foreach (int[] batch in Enumerable.Range(0, streams).Chunk(1000))
            {
                cancellationToken.ThrowIfCancellationRequested();
                insert.Parameters.Clear();
                insert.Parameters.AddWithValue(Array.ConvertAll(batch, StreamLoads.NameOf));
                insert.Parameters.AddWithValue(number);
                insert.Parameters.AddWithValue(Array.ConvertAll(batch, stream => OrderEvents.Data(stream, number)));
                insert.ExecuteNonQuery();
            }
        }
    }
}
