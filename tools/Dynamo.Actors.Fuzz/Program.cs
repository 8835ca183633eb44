using Dynamo.Actors.Fuzz;

return FuzzProgram.Run(
    args, new HoconTarget(), new SettingsTarget(), new ClientRequestsTarget(), new ClientRepliesTarget(),
    new RemoteCommandTarget(), new RemoteReplyTarget());
