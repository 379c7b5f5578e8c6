using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>What the run can ask a node to do. Each command ends with a <see cref="CommandEnded"/>.</summary>
internal sealed class ShopCommands(IServiceProvider services, ShopSettings settings)
{
    private Task<string>? _burst;

    private IHarmonyDb Database => services.GetRequiredService<IHarmonyDb>();

    private IHarmonyDb Patient => Database.WithTimeout(TimeSpan.FromMinutes(2));

    public async Task ObeyAsync(string command)
    {
        try
        {
            new CommandEnded(command, await RunAsync(command.Split(' ')), null).Print();
        }
        catch (Exception error)
        {
            new CommandEnded(command, null, $"{error.GetType().Name}: {error.Message}").Print();
        }
    }

    private async Task<string> RunAsync(string[] words)
    {
        switch (words)
        {
            case ["admit"]:
                services.GetRequiredService<Customers>().Admit();
                return "";
            case ["rush", .. string[] accounts]:
                services.GetRequiredService<Customers>().Rush(accounts);
                return "";
            case ["burst", string kind]:
                return await new Bursts(services).RunAsync(kind);
            case ["begin-burst", string kind]:
                _burst = new Bursts(services).RunAsync(kind);
                return "";
            case ["end-burst"]:
                return await _burst!;
            case ["reach-all"]:
                await services.GetRequiredService<Customers>().ReachAllAsync();
                return "";
            case ["close"]:
                await services.GetRequiredService<Customers>().StopAsync(CancellationToken.None);
                return "";
            case ["fill", string mebibytes]:
                await Ballast.WriteAsync(Database, int.Parse(mebibytes, provider: null));
                return $"{(await Database.StatusAsync()).Header.Revision}";
            case ["compact", string revision]:
                await Patient.CompactAsync(new(long.Parse(revision, provider: null)) { Physical = true });
                return "";
            case ["defragment"]:
                return $"{(await Patient.DefragmentAsync()).MovedPages}";
            case ["move-leader", string member]:
                await Database.MoveLeaderAsync(ulong.Parse(member, provider: null));
                return "";
            case ["mark", string name]:
                return $"{await Patient.MarkArchiveAsync(name)}";
            case ["certificate"]:
                return await ServedCertificateAsync();
            case ["books"]:
                return JsonSerializer.Serialize(await Books.ReadAsync(services));
            case ["ballast"]:
                return $"{await Ballast.CountIntactAsync(Database)}";
            case ["live-heap"]:
                GC.Collect();
                return $"{GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes}";
            default:
                throw new FormatException("The command is unknown.");
        }
    }

    // The subject that a new connection to this node's peer port sees.
    private async Task<string> ServedCertificateAsync()
    {
        using var own = X509Certificate2.CreateFromPemFile(settings.CertificateFile, settings.KeyFile);
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPemFile(settings.AuthorityFile);
        using var connection = new TcpClient();
        await connection.ConnectAsync(settings.Host, ShopSettings.Port);
        await using var tls = new SslStream(connection.GetStream());
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = settings.Host,
            ClientCertificates = [own],
            CertificateChainPolicy = trust,
            AllowTlsResume = false,
        });
        return tls.RemoteCertificate!.Subject;
    }
}
