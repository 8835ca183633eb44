using Dynamo.Cli.Commands;

namespace Dynamo.Cli;

// tools/Dynamo.Up replaces this file.
internal static partial class CommandLine
{
    private static CommandGroup[] Commands(Session session) =>
    [
        new("Data",
        [
            GetCommand.Create(session),
            PutCommand.Create(session),
            DeleteCommand.Create(session),
            CounterCommand.Create(session),
            SetCommand.Create(session),
            MapCommand.Create(session),
            KeysCommand.Create(session),
            FindCommand.Create(session),
            WatchCommand.Create(session),
            BucketsCommand.Create(session),
            PropsCommand.Create(session),
            BucketTypeCommand.Create(session),
            CopyCommand.Create(session),
        ]),
        new("Tables",
        [
            TablesCommand.Create(session),
            SqlCommand.Create(session),
            ImportCommand.Create(session),
            ExportCommand.Create(session),
            new TriggerCommand(session).Create(),
            new ReplicaCommand(session).Create(),
        ]),
        new("Operating",
        [
            StatusCommand.Create(session),
            TopCommand.Create(session),
            DoctorCommand.Create(session),
            WaitCommand.Create(session),
            ClusterCommand.Create(session),
            RingCommand.Create(session),
            PreflistCommand.Create(session),
            RepairCommand.Create(session),
            UpgradeCommand.Create(session),
            SettingsCommand.Create(session),
            ReloadCommand.Create(session),
            LinkCommand.Create(session),
            CertificatesCommand.Create(session),
            CompactCommand.Create(session),
            EncryptionCommands.Encrypt(session),
            EncryptionCommands.Decrypt(session),
        ]),
        new("Backups",
        [
            BackupCommand.Create(session),
            RestoreCommand.Create(session),
            new Offsite.OffsiteCommand(session).Create(),
            SalvageCommand.Create(session),
        ]),
        new("Development",
        [
            UpCommand.Create(session),
            LocalCommand.Create(),
            BenchCommand.Create(session),
            SimulateCommand.Create(session),
            PaperCommand.Create(session),
            CompletionCommand.Create(session),
        ]),
    ];
}
