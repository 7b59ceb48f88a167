// `quoin cap set`, `list` and `remove`.

import { CommandError, exitCode, type Flags, flag, UsageError } from "../cli/index.ts";
import { isEtcdError } from "../client/index.ts";
import { ClientsClient, type usagepb } from "../client/noisy-clients/index.ts";
import { binarySize } from "../lib/text/sizes.ts";
import { table } from "../lib/text/table.ts";
import {
  callFitMember,
  type LimitsCommand,
  type LimitsContext,
  opaqueLabels,
  shownName,
} from "./limits/command.ts";
import { bytesLimit, countLimit, limitOf } from "./limits/flags.ts";
import { jsonLine } from "./print/index.ts";

const userBytesMax = 256;

const set: LimitsCommand = {
  use: "set USER",
  short: "Give a user a cap, or change it",
  about:
    "It replaces the user's whole cap. USER is the name of a login, or a certificate's common name. A request over the cap waits, and is refused after the request timeout.",
  examples: [
    ["See what a cap would delay, in top", "shop --requests=500 --report-only"],
    ["Limit the user's time and traffic", "shop --time=20% --bytes=10MiB"],
  ],
  flags: [
    flag("--requests=N", "requests per second"),
    flag("--bytes=SIZE", "bytes of requests and responses per second, such as 10MiB"),
    flag("--time=PERCENT", "the share of the main thread's time, such as 20%"),
    flag("--report-only", "count and log the requests over the cap, but do not delay them"),
  ],
  parse: (flags, user) => {
    const cap = { user: checked(user), ...limitsOf(flags), reportOnly: flags.bool("report-only") };
    return async (context) => {
      const warning = await warningFor(user, context);
      // A user may really have such a name, and then there is no warning.
      if (warning !== undefined && opaqueLabels.user.test(user))
        throw new UsageError(`name the user, and not its label: top --client=${user} finds it`);
      await callCaps(context, cap);
      print([cap], context);
      if (warning !== undefined) context.out.error(`Warning: ${warning}\n`);
    };
  },
};

const list: LimitsCommand = {
  use: "list",
  short: "Show the caps of all users",
  examples: [
    ["Show the caps", ""],
    ["Print them for a script", "-o json"],
  ],
  flags: [],
  parse: () => async (context) => print(await callCaps(context), context),
};

const remove: LimitsCommand = {
  use: "remove USER",
  short: "Remove a user's cap",
  examples: [
    ["Remove a cap", "shop"],
    ["Remove that of a certificate's name", "system:kube-apiserver"],
  ],
  flags: [],
  parse: (_flags, user) => {
    checked(user);
    return async (context) => {
      // Otherwise a mistyped name would look like a success, while the cap stays.
      if (!(await callCaps(context)).some((cap) => cap.user === user)) {
        throw new CommandError(exitCode.error, `${shownName(user)} has no cap: see cap list`);
      }
      await callCaps(context, { user });
      const record = jsonLine({ user, removed: true });
      context.out.text(`${context.isJson ? record : `Removed the cap of ${shownName(user)}.`}\n`);
    };
  },
};

export const capCommands: readonly LimitsCommand[] = [set, list, remove];

function checked(user: string): string {
  if (user !== "" && user.isWellFormed() && Buffer.byteLength(user) <= userBytesMax) return user;
  throw new UsageError(`name a user, in at most ${userBytesMax} bytes of UTF-8`);
}

function limitsOf(flags: Flags): Pick<usagepb.Cap, "requests" | "bytes" | "busyMs"> {
  const requests = countLimit(flags, "requests");
  const bytes = bytesLimit(flags, "bytes");
  const busyMs = limitOf(flags, "time", "a share from 0.1% to 100%", (text) => {
    const percent = Number(/^(\d+(?:\.\d)?)%$/.exec(text)?.[1]);
    return percent <= 100 ? Math.round(10 * percent) : 0;
  });
  if (requests + bytes + busyMs > 0) return { requests, bytes, busyMs };
  throw new UsageError("give at least one of --requests, --bytes and --time");
}

async function callCaps(
  context: LimitsContext,
  cap?: Partial<usagepb.Cap>,
): Promise<readonly usagepb.Cap[]> {
  const tooOld = "the member has no caps, so it is probably etcd";
  const client = new ClientsClient(context.client);
  return (await callFitMember(context, tooOld, (options) => client.caps(cap, options))).caps;
}

/** A cap needs no existing user, so a failure of this check is no failure of the command. */
async function warningFor(
  user: string,
  { client, signal }: LimitsContext,
): Promise<string | undefined> {
  try {
    if (!(await client.auth.status({ signal })).enabled) {
      return `authentication is off, so the cap applies only to clients whose certificate has the common name ${shownName(user)}`;
    }
    await client.auth.userGet(user, { signal });
  } catch (error) {
    if (isEtcdError(error, "UserNotFound")) {
      return `there is no user ${shownName(user)}. The cap is stored, and applies once there is one`;
    }
  }
  return undefined;
}

function print(caps: readonly usagepb.Cap[], { out, isJson }: LimitsContext): void {
  if (isJson) {
    for (const { user, requests, bytes, busyMs, reportOnly } of caps) {
      const limits = {
        ...(requests && { requestsPerSecond: requests }),
        ...(bytes && { bytesPerSecond: bytes }),
        ...(busyMs && { busyRatio: busyMs / 1000 }),
      };
      out.text(`${jsonLine({ user, ...limits, reportOnly })}\n`);
    }
    return;
  }
  const rows = caps.map(({ user, requests, bytes, busyMs, reportOnly }) => [
    requests || "",
    bytes ? binarySize(bytes) : "",
    busyMs ? `${busyMs / 10}%` : "",
    reportOnly ? "report-only" : "enforced",
    shownName(user),
  ]);
  const head = ["REQ/S", "BYTES/S", "TIME", "MODE", "USER"];
  out.text(caps.length === 0 ? "No user has a cap.\n" : table(head, rows));
}
