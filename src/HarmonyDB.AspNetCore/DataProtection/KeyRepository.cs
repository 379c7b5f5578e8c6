using System.Text;
using System.Xml;
using System.Xml.Linq;
using HarmonyDB.Client;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace HarmonyDB.AspNetCore;

/// <summary>Stores each XML element of Data Protection under a key of its own.</summary>
internal sealed class KeyRepository(Lazy<IHarmonyDb> database, string prefix) : IDeletableXmlRepository
{
    // Covers the start of a cluster or a failover. A longer wait would delay the host's start, which reads the keys.
    private static readonly RetryLoop Retry = new() { MaxTime = TimeSpan.FromSeconds(5) };

    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(prefix);

    public IReadOnlyCollection<XElement> GetAllElements() => [.. ReadAll().Select(stored => stored.Element)];

    // Friendly names need not be unique.
    public void StoreElement(XElement element, string friendlyName)
    {
        byte[] key = Encoding.UTF8.GetBytes($"{prefix}{Guid.CreateVersion7()}");
        byte[] value = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));
        Run(() => database.Value.PutAsync(key, value));
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        StoredElement[] all = ReadAll();
        chooseElements(all);
        foreach (StoredElement chosen in all.Where(e => e.DeletionOrder is not null).OrderBy(e => e.DeletionOrder))
        {
            Run(() => database.Value.DeleteRangeAsync(new DeleteRangeRequest(chosen.Key)));
        }

        return true;
    }

    /// <summary>Yields once when the watch has begun, and then after each change.</summary>
    public IAsyncEnumerable<WatchResponse> WatchAsync(CancellationToken cancellationToken) =>
        database.Value.WatchAsync(new WatchRequest(_prefix, RangeEnd.OfPrefix(_prefix)), cancellationToken)
            .Where((response, index) => index == 0 || response.Events.Count > 0);

    // The interface is synchronous. Every request here is safe to repeat.
    private static T Run<T>(Func<Task<T>> request) =>
        Blocking.Wait(Task.Run(() => Retry.IdempotentAsync(request, CancellationToken.None)));

    private static StoredElement Parse(KeyValue stored)
    {
        try
        {
            // ASP.NET Core's key files begin with a byte order mark.
            using var text = new StreamReader(new MemoryStream(stored.Value.ToArray()));
            return new StoredElement(stored.Key, XElement.Parse(text.ReadToEnd()));
        }
        catch (XmlException e)
        {
            // It may have been a revocation, so it cannot be skipped.
            throw new InvalidDataException(
                $"The value of {Encoding.UTF8.GetString(stored.Key.Span)} is not XML. Restore it, or delete it.", e);
        }
    }

    private StoredElement[] ReadAll() =>
        [.. Run(() => database.Value.RangeAsync(new(_prefix, RangeEnd.OfPrefix(_prefix)))).KeyValues.Select(Parse)];

    private sealed class StoredElement(ReadOnlyMemory<byte> key, XElement element) : IDeletableElement
    {
        public ReadOnlyMemory<byte> Key => key;

        public XElement Element => element;

        public int? DeletionOrder { get; set; }
    }
}
