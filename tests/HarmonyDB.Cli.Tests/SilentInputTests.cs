using HarmonyDB.Cli.Errors;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>A standard input that stays silent, like an idle user or an idle pipe.</summary>
public sealed class SilentInputTests : IDisposable
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(30);

    private readonly SilentStream _input = new();

    public void Dispose() => _input.End.SetResult();

    [Theory]
    [InlineData("txn")]
    [InlineData("import", "-")]
    public async Task Command_Interrupted_Ends(params string[] arguments)
    {
        var run = new CommandRun { ByteInput = _input, Stopping = _input.Waiting.Token };
        await Task.Run(() => run.RunAsync(arguments)).WaitAsync(WaitLimit);

        Assert.Equal((ExitCode.Interrupted, "error: interrupted\n"), (run.ExitCode, run.Error));
    }

    [Theory]
    [InlineData("load")]
    [InlineData("load", "--page-size", "4096")]
    [InlineData("restore")]
    public async Task StoreTool_Interrupted_EndsAndLeavesNoFile(string tool, params string[] options)
    {
        var folder = Directory.CreateTempSubdirectory("harmony-silent-");
        try
        {
            var run = new CommandRun { ByteInput = _input, Stopping = _input.Waiting.Token };
            await Task.Run(() => run.RunAsync(
                ["store", tool, Path.Combine(folder.FullName, "new.hdb"), "-", .. options])).WaitAsync(WaitLimit);

            Assert.Equal((ExitCode.Interrupted, "error: interrupted\n"), (run.ExitCode, run.Error));
            Assert.DoesNotContain(folder.GetFiles(), file => file.Extension != ".lock");
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task StoreRestore_InputStaysOpenAfterTheBackup_HasSaidThatItIsRestored()
    {
        var folder = Directory.CreateTempSubdirectory("harmony-silent-");
        try
        {
            var file = Path.Combine(folder.FullName, "old.hdb");
            Store.Open(file, new StoreOptions { Disk = new SystemDisk() }).Dispose();
            var backup = new CommandRun();
            await backup.RunAsync("store", "backup", file, "-");
            _input.Before = new MemoryStream(backup.Bytes.ToArray());

            var run = new CommandRun { ByteInput = _input, Stopping = _input.Waiting.Token };
            await Task.Run(() => run.RunAsync("store", "restore", Path.Combine(folder.FullName, "new.hdb"), "-"))
                .WaitAsync(WaitLimit);

            Assert.Equal((ExitCode.Interrupted, "error: interrupted\n"), (run.ExitCode, run.Error));
            Assert.Contains("restored to", run.Output, StringComparison.Ordinal);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>As the console's stream, it has no reads that can be cancelled.</summary>
    private sealed class SilentStream : Stream
    {
        private const string OnlyRead = "It is only read.";

        /// <summary>What comes before the silence.</summary>
        public Stream Before { get; set; } = Null;

        /// <summary>Cancelled once a reader waits.</summary>
        public CancellationTokenSource Waiting { get; } = new();

        /// <summary>Releases the reader.</summary>
        public TaskCompletionSource End { get; } = new();

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException(OnlyRead);

        public override long Position
        {
            get =>
            throw new NotSupportedException(OnlyRead); set => throw new NotSupportedException(OnlyRead);
        }

        public override int Read(byte[] buffer, int offset, int count)
        {
            if (Before.Read(buffer, offset, count) is var read and > 0)
            {
                return read;
            }

            Waiting.Cancel();
            End.Task.Wait();
            return 0;
        }

        public override void Flush() => throw new NotSupportedException(OnlyRead);

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException(OnlyRead);

        public override void SetLength(long value) => throw new NotSupportedException(OnlyRead);

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException(OnlyRead);
    }
}
