// The flags with which `init` makes a cluster begin with authentication on.

import { badArgs, boolFlag, type FlagSpec, type Invocation } from "../../../cli/index.ts";
import { passwordBytesMax } from "../../../lib/secrets/password-limit.ts";

/** The users that get the role root. */
export interface FirstAuth {
  readonly rootUsers: readonly string[];
  readonly login: { readonly name: string; readonly password: string } | undefined;
}

export const firstAuthFlags: readonly FlagSpec[] = [
  boolFlag(
    "enable-auth",
    "begin with authentication on; $INIT_USER gets the role root and the password $INIT_PASSWORD",
  ),
  {
    name: "root-user",
    type: "repeated",
    default: "",
    usage: "with --enable-auth, give the role root to this common name of a client certificate",
  },
];

/** Undefined without --enable-auth. Throws if nobody could log in. */
export function firstAuth({ flags, env }: Invocation): FirstAuth | undefined {
  const rootUsers = flags.repeated("root-user");
  if (!flags.bool("enable-auth")) {
    if (rootUsers.length > 0) throw badArgs("--root-user needs --enable-auth");
    return undefined;
  }
  if (rootUsers.includes("")) throw badArgs("--root-user needs a name");
  // A Secret that was made from a file often ends with a newline.
  const [name, password] = ["INIT_USER", "INIT_PASSWORD"].map((variable) =>
    env[variable]?.replace(/\r?\n$/, ""),
  );
  if (!name && !password) {
    if (rootUsers.length > 0) return { rootUsers, login: undefined };
    throw badArgs("nobody could log in; give --root-user, or set INIT_USER and INIT_PASSWORD");
  }
  if (!name || !password) throw badArgs("set INIT_USER and INIT_PASSWORD together");
  if (Buffer.byteLength(password) > passwordBytesMax)
    throw badArgs(`shorten INIT_PASSWORD to ${passwordBytesMax} bytes`);
  return { rootUsers, login: { name, password } };
}
