using System.IO.Compression;
using System.Text;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Input;

/// <summary>Opens the text that commands read: unpacks gzip, drops a byte order mark, and converts to UTF-8.</summary>
internal static class TextInput
{
    private const int SignatureBytes = 64;

    /// <summary>Opens a file for reading.</summary>
    /// <exception cref="CommandException">The file cannot be opened.</exception>
    public static FileStream OpenFile(string path)
    {
        try
        {
            return Directory.Exists(path)
                ? throw new IOException("it is a directory")
                : new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandException(
                ExitCode.Usage,
                $"cannot read {path}: {exception.Message}",
                "name a readable file, or - for standard input",
                exception);
        }
    }

    /// <summary>Finds an encoding by name, such as <c>windows-1252</c>. It throws on invalid bytes.</summary>
    public static Encoding? FindEncoding(string name)
    {
        var (encode, decode) = (EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        try
        {
            return CodePagesEncodingProvider.Instance.GetEncoding(name, encode, decode)
                ?? Encoding.GetEncoding(name, encode, decode);
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>Returns the text of <paramref name="input"/>, which the result owns.</summary>
    /// <param name="input">The bytes.</param>
    /// <param name="encoding">The encoding of text without a byte order mark; null keeps its bytes.</param>
    /// <param name="cancellationToken">Ends a waiting read.</param>
    /// <exception cref="CommandException">The input is a workbook, an archive or other binary data.</exception>
    /// <remarks>
    /// Reads throw <see cref="InvalidDataException"/> for corrupt gzip data, and
    /// <see cref="DecoderFallbackException"/> for bytes that are invalid in the encoding.
    /// </remarks>
    public static InputBuffer Decode(InputBuffer input, Encoding? encoding, CancellationToken cancellationToken)
    {
        if (input.PeekLine(SignatureBytes) is [0x1f, 0x8b, ..])
        {
            input = new InputBuffer(new GZipStream(input, CompressionMode.Decompress), cancellationToken);
        }

        ReadOnlySpan<byte> head = input.PeekLine(SignatureBytes);
        RejectBinaryFormats(head);
        (int markBytes, Encoding? source) = head switch
        {
            [0xef, 0xbb, 0xbf, ..] => (3, null),
            [0xff, 0xfe, 0, 0, ..] => (4, FindEncoding("utf-32")),
            [0, 0, 0xfe, 0xff, ..] => (4, FindEncoding("utf-32BE")),
            [0xff, 0xfe, ..] => (2, FindEncoding("utf-16")),
            [0xfe, 0xff, ..] => (2, FindEncoding("utf-16BE")),
            _ when encoding is not null => (0, encoding),
            _ when head.Contains((byte)0) => throw new CommandException(
                ExitCode.Usage,
                "the input has zero bytes, so it is no UTF-8 text; it may be UTF-16 without a byte order mark",
                "save it as UTF-8; harmony import also takes --encoding, such as utf-16"),
            _ => (0, null),
        };
        input.Advance(markBytes);
        return source is null
            ? input
            : new InputBuffer(Encoding.CreateTranscodingStream(input, source, Encoding.UTF8), cancellationToken);
    }

    private static void RejectBinaryFormats(ReadOnlySpan<byte> head)
    {
        const string SaveAsCsv = "save the sheet as CSV, or unpack the archive";
        (string Format, string Remedy)? found = head switch
        {
            [(byte)'P', (byte)'K', 3, 4, ..] => ("a zip archive or a workbook (.xlsx, .ods)", SaveAsCsv),
            [0xd0, 0xcf, 0x11, 0xe0, ..] => ("an Excel workbook (.xls)", "save the sheet as CSV"),
            [0x28, 0xb5, 0x2f, 0xfd, ..] => ("compressed with zstd", "unpack it with zstd -d"),
            [0xfd, (byte)'7', (byte)'z', (byte)'X', ..] => ("compressed with xz", "unpack it with xz -d"),
            [(byte)'B', (byte)'Z', (byte)'h', _, 0x31, 0x41, ..] =>
                ("compressed with bzip2", "unpack it with bzip2 -d"),
            [0x1f, 0x8b, ..] => ("compressed with gzip twice", "unpack it with gzip -d"),
            _ => null,
        };
        if (found is var (format, remedy))
        {
            throw new CommandException(ExitCode.Usage, $"the input is {format}, not text", remedy);
        }
    }
}
