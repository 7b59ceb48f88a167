// Keeps SIGHUP ignored under `nohup`. Node resets the signal to its default when it starts.

/** A launcher sets this variable if it was started with SIGHUP ignored. */
const variable = "QUOIN_HANGUP_IGNORED";

/** Ignores SIGHUP if the launcher asks for it. The variable stays set, so that the archiver's child obeys it too. */
export function keepHangupIgnored(): void {
  if (process.env[variable] === undefined) return;
  process.on("SIGHUP", () => undefined);
}
