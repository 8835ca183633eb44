using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Dynamo.Platform;

/// <summary>Creates a development certificate authority and the node certificates that it signs.</summary>
/// <remarks>
/// <code>
///   ca.pfx    the authority and its private key, without a password; anyone who has it can issue trusted certificates
///   ca.crt    the authority's public certificate, as PEM
///   NAME.pfx  a node's certificate with its private key, and the authority
/// </code>
/// </remarks>
internal static class DevelopmentCertificates
{
    private const string ServerAuth = "1.3.6.1.5.5.7.3.1", ClientAuth = "1.3.6.1.5.5.7.3.2";
    private const int AuthorityDays = 3650;

    // Certificates are backdated to allow for clock skew.
    private static readonly TimeSpan ClockSkew = TimeSpan.FromHours(1);

    /// <summary>Returns the path of the authority's public certificate.</summary>
    public static string AuthorityFile(string folder) => Path.Combine(folder, "ca.crt");

    /// <summary>Returns the path of a node's certificate.</summary>
    public static string NodeFile(string folder, string name) => Path.Combine(folder, name + ".pfx");

    /// <summary>Creates a node's certificate, and the authority if it does not exist.</summary>
    /// <param name="options">Validated options.</param>
    /// <param name="from">The start of validity, which is backdated by an hour for clock skew.</param>
    /// <returns>Whether the authority was also created.</returns>
    /// <exception cref="IOException">A file already exists or cannot be written.</exception>
    public static bool Create(CertificateOptions options, DateTimeOffset from)
    {
        var file = NodeFile(options.Folder, options.Name);
        if (File.Exists(file) && !options.Force)
            throw new IOException($"{file} is there already; --force replaces it.");
        PrivateFiles.CreateDirectory(options.Folder);
        var authorityFile = Path.Combine(options.Folder, "ca.pfx");
        var isNew = !File.Exists(authorityFile);
        using var authority = isNew ? CreateAuthority(from) : X509CertificateLoader.LoadPkcs12FromFile(authorityFile, "", X509KeyStorageFlags.Exportable);
        if (isNew) PrivateFiles.WriteAllBytes(authorityFile, authority.Export(X509ContentType.Pkcs12, ""));
        File.WriteAllText(AuthorityFile(options.Folder), authority.ExportCertificatePem() + "\n");
        using var node = Sign(authority, options, from);
        X509Certificate2Collection both = [node, X509CertificateLoader.LoadCertificate(authority.RawData)];
        PrivateFiles.WriteAllBytes(file, both.ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, options.Password));
        return isNew;
    }

    /// <summary>Returns the hosts that a node's certificate is valid for; empty if it cannot be read.</summary>
    public static IReadOnlyList<string> HostsOf(string folder, string name, string password)
    {
        if (CertificateFile.Read(NodeFile(folder, name), password, now: null, out _) is not { } known) return [];
        using (known)
        {
            return [.. known.Certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(static names =>
                names.EnumerateDnsNames().Where(static host => host != CertificateOptions.CommonName)
                    .Concat(names.EnumerateIPAddresses().Select(static ip => ip.ToString())))];
        }
    }

    private static X509Certificate2 CreateAuthority(DateTimeOffset from)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Dynamo development CA", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request.CreateSelfSigned(from - ClockSkew, from.AddDays(AuthorityDays));
    }

    private static X509Certificate2 Sign(X509Certificate2 authority, CertificateOptions options, DateTimeOffset from)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={options.Name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(ServerAuth), new Oid(ClientAuth)], false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority, true, false));
        request.CertificateExtensions.Add(Names(options.Hosts));
        var until = from.AddDays(options.Days);
        if (until > authority.NotAfter) until = authority.NotAfter;
        using var signed = request.Create(authority, from - ClockSkew, until, RandomNumberGenerator.GetBytes(16));
        return signed.CopyWithPrivateKey(key);
    }

    // The first DNS name is the one that nodes check each other for, so it is the same in all of them.
    private static X509Extension Names(IEnumerable<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(CertificateOptions.CommonName);
        foreach (var host in hosts.Distinct())
            if (IPAddress.TryParse(host, out var address)) names.AddIpAddress(address);
            else names.AddDnsName(host);
        return names.Build();
    }
}

/// <summary>A certificate with its private key and its issuers, from a PKCS #12 file.</summary>
internal sealed class CertificateFile : IDisposable
{
    private readonly X509Certificate2Collection _all;

    private CertificateFile(X509Certificate2Collection all, X509Certificate2 own)
    {
        _all = all;
        Certificate = own;
    }

    /// <summary>The certificate that has the private key.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>The issuer certificates, which a server sends as its chain.</summary>
    public X509Certificate2Collection Signers => [.. _all.Where(c => c != Certificate)];

    /// <summary>Reads a file; returns null and an error clause if it cannot be used.</summary>
    /// <param name="file">The file.</param>
    /// <param name="password">Its password; "" for none.</param>
    /// <param name="now">The time that the certificate must be valid at; null for any.</param>
    /// <param name="error">Such as "cannot be read: …", without a full stop.</param>
    public static CertificateFile? Read(string file, string password, DateTimeOffset? now, out string error) =>
        ReloadableFile<CertificateFile>.Open(file, (byte[] saved, out string why) => Read(saved, password, now, out why), out error)?.Current;

    /// <summary>Parses the content of a file.</summary>
    /// <inheritdoc cref="Read(string, string, DateTimeOffset?, out string)"/>
    public static CertificateFile? Read(byte[] saved, string password, DateTimeOffset? now, out string error)
    {
        X509Certificate2Collection all;
        try
        {
            all = Load(saved, password);
        }
        catch (CryptographicException fault)
        {
            error = $"cannot be read: {fault.Message.TrimEnd('.')}";
            return null;
        }

        var own = all.FirstOrDefault(static c => c.HasPrivateKey);
        var read = own is null ? null : new CertificateFile(all, own);
        var problem = own is null ? "contains no private key"
            : now > own.NotAfter ? $"has expired on {FormatUtc(own.NotAfter)}"
            : now < own.NotBefore ? $"is not valid before {FormatUtc(own.NotBefore)}"
            : null;
        error = problem ?? "";
        if (problem is null) return read;
        foreach (var certificate in all) certificate.Dispose();
        return null;
    }

    /// <summary>Loads all certificates in a PKCS #12 file.</summary>
    /// <exception cref="CryptographicException">The format or the password is wrong.</exception>
    /// <exception cref="IOException">The file is missing or cannot be read.</exception>
    public static X509Certificate2Collection Load(string file, string password) =>
        // X509CertificateLoader would report a missing file as a cryptographic error.
        Load(File.ReadAllBytes(file), password);

    private static X509Certificate2Collection Load(byte[] saved, string password)
    {
        if (saved.AsSpan().IndexOf("-----BEGIN "u8) >= 0)
            throw new CryptographicException(
                "It is PEM text and must be PKCS #12; 'openssl pkcs12 -export -in CERTIFICATE -inkey KEY -out FILE' converts it.");
        return X509CertificateLoader.LoadPkcs12Collection(saved, password);
    }

    public void Dispose()
    {
        foreach (var certificate in _all) certificate.Dispose();
    }

    private static string FormatUtc(DateTime local) =>
        local.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);
}

/// <summary>Options for creating a node certificate.</summary>
internal sealed record CertificateOptions
{
    /// <summary>The first DNS name of every node certificate, which nodes check in their peers.</summary>
    public const string CommonName = "dynamo-node";

    /// <summary>The maximum validity in days, about the longest that browsers and systems accept.</summary>
    public const int MaxDays = 825;

    /// <summary>The output directory.</summary>
    public required string Folder { get; init; }

    /// <summary>The name of the certificate and of its file: 1 to 64 letters, digits, '-', '_' or '.'.</summary>
    public string Name { get; init; } = "node";

    /// <summary>The host names and IP addresses that the certificate is valid for.</summary>
    public required IReadOnlyList<string> Hosts { get; init; }

    /// <summary>The validity in days, 1 to 825.</summary>
    public int Days { get; init; } = 365;

    /// <summary>The password of the PKCS #12 file; "" for none.</summary>
    public string Password { get; init; } = "";

    /// <summary>Whether to replace an existing certificate.</summary>
    public bool Force { get; init; }

    /// <summary>Returns all validation errors on one line, or null if the options are valid.</summary>
    public string? Check()
    {
        List<string> errors = [];
        if (Name.Length is 0 or > 64 || Name.StartsWith('.') || Name == "ca" || Name.Any(static c => !(char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.')))
            errors.Add($"--name is '{Name}'; it must be 1 to 64 letters, digits, '-', '_' or '.', and not 'ca'.");
        if (Days is < 1 or > MaxDays) errors.Add($"--days is {Days}; it must be 1 to {MaxDays}.");
        foreach (var host in Hosts)
            if (!IPAddress.TryParse(host, out _) && Uri.CheckHostName(host) != UriHostNameType.Dns)
                errors.Add($"'{host}' is not a host name or an IP address.");
        return errors.Count == 0 ? null : string.Join(' ', errors);
    }
}
