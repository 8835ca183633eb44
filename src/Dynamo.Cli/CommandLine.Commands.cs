using System.CommandLine;
using Dynamo.Cli.Commands;

namespace Dynamo.Cli;

// tools/Dynamo.Up replaces this file.
internal static partial class CommandLine
{
    private static Command[] Commands(Session session) =>
    [
        UpCommand.Create(session),
        LocalCommand.Create(),
        GetCommand.Create(session),
        PutCommand.Create(session),
        DeleteCommand.Create(session),
        CounterCommand.Create(session),
        SetCommand.Create(session),
        MapCommand.Create(session),
        TablesCommand.Create(session),
        SqlCommand.Create(session),
        new TriggerCommand(session).Create(),
        StatusCommand.Create(session),
        TopCommand.Create(session),
        WaitCommand.Create(session),
        ClusterCommand.Create(session),
        UpgradeCommand.Create(session),
        LinkCommand.Create(session),
        new ReplicaCommand(session).Create(),
        RingCommand.Create(session),
        PreflistCommand.Create(session),
        KeysCommand.Create(session),
        FindCommand.Create(session),
        WatchCommand.Create(session),
        BucketsCommand.Create(session),
        PropsCommand.Create(session),
        BucketTypeCommand.Create(session),
        SettingsCommand.Create(session),
        ReloadCommand.Create(session),
        RepairCommand.Create(session),
        BackupCommand.Create(session),
        RestoreCommand.Create(session),
        new Offsite.OffsiteCommand(session).Create(),
        SalvageCommand.Create(session),
        EncryptionCommands.Encrypt(session),
        EncryptionCommands.Decrypt(session),
        CompactCommand.Create(session),
        CopyCommand.Create(session),
        ImportCommand.Create(session),
        ExportCommand.Create(session),
        DoctorCommand.Create(session),
        CompletionCommand.Create(session),
        SimulateCommand.Create(session),
        PaperCommand.Create(session),
        CertificatesCommand.Create(session),
        BenchCommand.Create(session),
    ];
}
