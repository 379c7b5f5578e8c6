using System.Buffers.Binary;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>Collects the users, roles and auth settings of an etcd snapshot, and writes them into a store.</summary>
/// <remarks>Every method throws <see cref="InvalidDataException"/> for what is corrupt or over a limit.</remarks>
internal sealed class EtcdAuth
{
    private ulong _revision;
    private long _bytes;

    public bool IsEnabled { get; private set; }

    public List<(string Name, StoredUser User)> Users { get; } = [];

    public List<(string Name, StoredRole Role)> Roles { get; } = [];

    /// <summary>Takes an entry of the bucket "auth".</summary>
    public void AddSetting(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key.SequenceEqual("authEnabled"u8))
        {
            IsEnabled = value is [0 or 1]
                ? value is [1]
                : throw new InvalidDataException("authEnabled is neither 0 nor 1");
        }
        else if (key.SequenceEqual("authRevision"u8))
        {
            _revision = value is [< 0x80, _, _, _, _, _, _, _]
                ? BinaryPrimitives.ReadUInt64BigEndian(value)
                : throw new InvalidDataException("authRevision is not a revision");
        }
    }

    public void AddUser(ReadOnlySpan<byte> key, EtcdUser user)
    {
        var stored = new StoredUser
        {
            PasswordHash = user.Password,
            NoPassword = user.Options is { NoPassword: true },
            Roles = { user.Roles },
        };
        Users.Add((NameOf(key, user.Name, user), stored));
    }

    public void AddRole(ReadOnlySpan<byte> key, EtcdRole role)
    {
        // Field by field: fields that this version does not know must not reach the store.
        IEnumerable<KeyPermission> permissions =
            role.Permissions.Select(p => new KeyPermission { Kind = p.Kind, Key = p.Key, RangeEnd = p.RangeEnd });
        Roles.Add((NameOf(key, role.Name, role), new StoredRole { Permissions = { permissions } }));
    }

    /// <summary>Writes all of it as the store's next entry.</summary>
    public void WriteTo(Store store)
    {
        var keyspace = new KeyspaceStateMachine(store);
        using ApplyBatch batch = keyspace.BeginApply();
        batch.Skip(keyspace.AppliedIndex + 1);
        try
        {
            batch.ImportAuth(IsEnabled, _revision, Users, Roles);
        }
        catch (ArgumentException e)
        {
            throw new InvalidDataException($"its users and roles cannot be restored. {e.Message.TrimEnd('.')}", e);
        }

        batch.Commit();
    }

    private string NameOf(ReadOnlySpan<byte> key, string name, IMessage record)
    {
        _bytes += record.CalculateSize() + AuthLayout.RecordOverheadBytes;
        return _bytes > AuthLayout.MaxTotalBytes
                ? throw new InvalidDataException(
                    $"its users and roles take more than {AuthLayout.MaxTotalBytes >> 20} MiB")
            : key.SequenceEqual(Encoding.UTF8.GetBytes(name)) ? name
            : throw new InvalidDataException("a user or role is stored under another name, or its name is not UTF-8");
    }
}
