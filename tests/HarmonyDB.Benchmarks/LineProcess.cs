using System.Threading.Channels;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks;

/// <summary>A .NET program that answers each line of its input with one that begins with <c>@</c>.</summary>
/// <remarks>Its other output is passed on.</remarks>
internal sealed class LineProcess : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    private readonly Channel<string> _answers = Channel.CreateBounded<string>(1);
    private readonly CancellationToken _cancellationToken;
    private readonly ChildProcess _process;
    private readonly Task _ended;

    public LineProcess(CancellationToken cancellationToken, params IEnumerable<string> arguments)
        : this([], cancellationToken, arguments)
    {
    }

    /// <summary>Starts the program under a command prefix.</summary>
    public LineProcess(
        IReadOnlyList<string> wrapper, CancellationToken cancellationToken, params IEnumerable<string> arguments)
    {
        _cancellationToken = cancellationToken;
        _process = new ChildProcess([.. wrapper, "dotnet", .. arguments], new() { OnLine = Receive });
        _ended = _process.EndedAsync(CancellationToken.None);
    }

    public int Id => _process.Id;

    /// <summary>In the program itself: reads the next command, without blocking a thread of the pool.</summary>
    public static Task<string?> ReadCommandAsync() =>
        Task.Factory.StartNew(Console.ReadLine, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Sends a command, and returns its response.</summary>
    public async Task<string> AskAsync(string command)
    {
        _process.Send(command);
        Task<string> answer = _answers.Reader.ReadAsync(_cancellationToken).AsTask();
        return await Task.WhenAny(answer, _ended).WaitAsync(Limit, _cancellationToken) == answer
            ? await answer
            : throw new InvalidOperationException($"A process has ended during '{command}'.");
    }

    /// <summary>Sends a command whose response is numbers.</summary>
    public async Task<double[]> MeasureAsync(string command) =>
        [.. (await AskAsync(command)).Split(' ').Select(number => double.Parse(number, provider: null))];

    /// <summary>Ends its input, on which it stops gracefully.</summary>
    public void Stop() => _process.CloseInput();

    public void Signal(string name) => _process.Signal(name);

    /// <summary>Waits until it has exited.</summary>
    public Task EndedAsync() => _ended.WaitAsync(Limit, _cancellationToken);

    /// <summary>SIGKILL.</summary>
    public void Dispose() => _process.Dispose();

    private void Receive(string line)
    {
        if (line is not ['@', .. string answer] || !_answers.Writer.TryWrite(answer))
        {
            Console.WriteLine(line);
        }
    }
}
