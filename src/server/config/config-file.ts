/**
 * Reads --config-file: YAML or JSON whose keys are flag names. The file replaces all flags and
 * variables. As in etcd, durations are nanoseconds and unknown keys are ignored. Source: etcd
 * server/embed/config.go configFromFile.
 */
import { parseAllDocuments, visit } from "yaml";
import { messageOf } from "../../lib/caught.ts";
import { flagTable } from "./flag-table.ts";
import type { FlagValues } from "./flag-values.ts";
import { flagText, isMapping, isNull, Plain } from "./yaml-values.ts";

/** Maps the keys of a nested section to flag names, or to further sections. */
export interface FileSection {
  readonly [key: string]: string | FileSection;
}

const security = (prefix: "" | "peer-", hostnames: string): FileSection => ({
  "cert-file": `${prefix}cert-file`,
  "key-file": `${prefix}key-file`,
  "client-cert-file": `${prefix}client-cert-file`,
  "client-key-file": `${prefix}client-key-file`,
  "client-cert-auth": `${prefix}client-cert-auth`,
  "trusted-ca-file": `${prefix}trusted-ca-file`,
  "auto-tls": `${prefix}auto-tls`,
  "allowed-hostname": hostnames,
  ...(prefix === "" ? {} : { "allowed-cn": "peer-cert-allowed-cn" }),
  ...(prefix === "" ? {} : { "skip-client-san-verification": "peer-skip-client-san-verification" }),
});

export const fileSections: FileSection = {
  "experimental-snapshot-catch-up-entries": "experimental-snapshot-catchup-entries",
  "client-transport-security": security("", "client-cert-allowed-hostname"),
  "peer-transport-security": security("peer-", "peer-cert-allowed-hostname"),
  "socket-options": {
    "reuse-port": "socket-reuse-port",
    "reuse-address": "socket-reuse-address",
  },
  "discovery-config": {
    token: "discovery-token",
    client: {
      endpoints: "discovery-endpoints",
      "dial-timeout": "discovery-dial-timeout",
      "request-timeout": "discovery-request-timeout",
      "keepalive-time": "discovery-keepalive-time",
      "keepalive-timeout": "discovery-keepalive-timeout",
      secure: {
        cert: "discovery-cert",
        key: "discovery-key",
        cacert: "discovery-cacert",
        "insecure-transport": "discovery-insecure-transport",
        "insecure-skip-tls-verify": "discovery-insecure-skip-tls-verify",
      },
      auth: { username: "discovery-user", password: "discovery-password" },
    },
  },
};

/** etcd ignores these keys. Its sample file has a discovery-fallback that would cause a warning. */
const notInFiles = new Set(["discovery-fallback", "config-file"]);

/** Sets the flags in the file's text. Returns the first problem, or undefined. */
export function readConfigFile(text: string, values: FlagValues): string | undefined {
  const control = text.split("\n").findIndex((line) => controls.test(line));
  if (control >= 0) {
    return `line ${control + 1} has a control character; save the file as UTF-8 text`;
  }
  let content: unknown;
  try {
    content = parseYaml(text);
  } catch (error) {
    return `error unmarshaling YAML: ${messageOf(error).split("\n")[0]}`;
  }
  if (isNull(content)) return undefined;
  if (!isMapping(content)) {
    return "the configuration file must be a mapping of flags to values";
  }
  return setAll(fileSections, "", content, values);
}

/** Characters that YAML 1.1 forbids (section 5.1). UTF-16 without a byte order mark has many. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const controls = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/**
 * Parses the first document and ignores the rest. The last of duplicate keys wins, as in go-yaml.
 * Unquoted scalars become Plain, because their meaning depends on the flag. Throws Error.
 */
function parseYaml(text: string): unknown {
  const [document] = parseAllDocuments(text, {
    version: "1.1",
    schema: "failsafe",
    merge: true,
    uniqueKeys: false,
    strict: false,
  });
  if (document === undefined || !("contents" in document)) return undefined;
  const [problem] = document.errors;
  if (problem !== undefined) throw problem;
  visit(document, {
    Scalar: (key, node) => {
      if (key !== "key" && node.type === "PLAIN") node.value = new Plain(node.source ?? "");
    },
  });
  return document.toJS();
}

/** Sets keys in sorted order, as Go decodes them. If keys differ only in case, the last wins. */
function setAll(
  section: FileSection,
  prefix: string,
  content: object,
  values: FlagValues,
): string | undefined {
  const entries = Object.entries(content).sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [key, value] of entries) {
    const name = key.toLowerCase();
    const within = Object.hasOwn(section, name) ? section[name] : undefined;
    // Only top-level keys can be flag names.
    const flag = within ?? (prefix === "" ? name : undefined);
    if (flag === undefined) continue;
    const problem =
      typeof flag === "string"
        ? set(flag, value, values)
        : setSection(flag, `${prefix}${name}`, value, values);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function setSection(
  section: FileSection,
  name: string,
  value: unknown,
  values: FlagValues,
): string | undefined {
  if (isNull(value)) return undefined;
  if (!isMapping(value)) return `${name} must be a mapping`;
  return setAll(section, `${name}.`, value, values);
}

function set(name: string, value: unknown, values: FlagValues): string | undefined {
  const spec = flagTable.get(name);
  if (spec === undefined || spec.type === "obsolete" || notInFiles.has(name)) return undefined;
  let problem: string | undefined;
  try {
    const text = flagText(value, spec.type);
    if (text !== undefined) problem = values.set(spec, text);
  } catch (error) {
    problem = messageOf(error);
  }
  return problem === undefined ? undefined : `invalid value for ${name} in the file: ${problem}`;
}
