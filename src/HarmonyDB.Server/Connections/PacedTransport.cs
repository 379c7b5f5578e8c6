using System.IO.Pipelines;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// A connection that is read no faster than a <see cref="RequestPacer"/> allows, and written without delay.
/// </summary>
internal sealed class PacedTransport(IDuplexPipe transport, RequestPacer pacer) : PipeReader, IDuplexPipe
{
    /// <summary>
    /// Less pending data than this is read at once: a small request, or a flow control update from a client that is
    /// reading responses.
    /// </summary>
    internal const int PacedBytesMin = 1024;

    // Kestrel reads 4 KiB at a time from an HTTP/2 connection. A turn has several, so that large requests get through
    // beside many small ones.
    private const int ReadsPerTurn = 4;
    private const int ReadsAfterVainPause = 32;

    private readonly PipeReader _input = transport.Input;
    private int _readsUnheld;

    /// <inheritdoc/>
    public PipeReader Input => this;

    /// <inheritdoc/>
    public PipeWriter Output => transport.Output;

    /// <inheritdoc/>
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        => pacer.IsToWait() ? ReadAtPaceAsync(cancellationToken) : _input.ReadAsync(cancellationToken);

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result) => _input.TryRead(out result);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => _input.AdvanceTo(consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
        _input.AdvanceTo(consumed, examined);

    /// <inheritdoc/>
    public override void CancelPendingRead() => _input.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    private async ValueTask<ReadResult> ReadAtPaceAsync(CancellationToken cancellationToken)
    {
        var result = await _input.ReadAsync(cancellationToken);
        if (result.Buffer.Length >= PacedBytesMin && --_readsUnheld < 0)
        {
            _readsUnheld = (await pacer.WaitAsync() ? ReadsPerTurn : ReadsAfterVainPause) - 1;
        }

        return result;
    }
}
