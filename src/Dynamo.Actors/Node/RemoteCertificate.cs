using Akka.Actor;
using Akka.Remote.Transport.DotNetty;
using Dynamo.Platform;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>The certificate that Akka.Remote presents.</summary>
internal static class RemoteCertificate
{
    private const string Transport = "akka.remote.dot-netty.tcp";

    /// <summary>Reports its expiry. Call this at startup and whenever the transport has loaded a new one.</summary>
    public static void Report(ActorSystem system, NodeTelemetry telemetry)
    {
        var config = system.Settings.Config;
        if (!config.GetBoolean($"{Transport}.enable-ssl")) return;
        if (system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true, Value: var setup })
        {
            telemetry.ReportCertificate(CertificateExpiry.Of(CertificateExpiry.Remote, setup.Certificate, []));
            return;
        }

        var path = config.GetString($"{Transport}.ssl.certificate.path", "") ?? "";
        var password = config.GetString($"{Transport}.ssl.certificate.password", "") ?? "";
        // If the file has become unreadable, the transport logs that and keeps the certificate that was last reported.
        // Passing no current time skips the validity check, so that an expired certificate is reported too.
        using var file = CertificateFile.Read(path, password, now: null, out _);
        if (file is not null)
            telemetry.ReportCertificate(CertificateExpiry.Of(CertificateExpiry.Remote, file.Certificate, file.Signers));
    }
}
