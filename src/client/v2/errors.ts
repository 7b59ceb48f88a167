/** Failures of v2 requests. The messages are those of etcd's Go client, which scripts match on. */

export class V2ClientError extends Error {
  override readonly name: string = "V2ClientError";
}

/** The connection to an endpoint could not be opened, or broke. */
export class ConnectionError extends V2ClientError {
  override readonly name = "ConnectionError";
  /** What failed. Before the stage "request", the server cannot have received anything. */
  readonly stage: "dial" | "handshake" | "request";

  constructor(message: string, stage: ConnectionError["stage"]) {
    super(message);
    this.stage = stage;
  }
}

/** Every endpoint failed. */
export class ClusterError extends V2ClientError {
  override readonly name = "ClusterError";
  readonly errors: readonly Error[];
  /** One line per endpoint. */
  readonly detail: string;

  constructor(errors: readonly Error[]) {
    const lines = errors.map((error, at) => `error #${at}: ${error.message}\n`);
    super(["client: etcd cluster is unavailable or misconfigured", ...lines].join("; "));
    this.errors = errors;
    this.detail = lines.join("");
  }
}

export interface KeyErrorBody {
  readonly errorCode?: number;
  readonly message?: string;
  readonly cause?: string;
  readonly index?: number;
}

/** The server refused a request to /v2/keys. */
export class KeyError extends V2ClientError {
  override readonly name = "KeyError";
  readonly code: number;

  constructor({ errorCode = 0, message = "", cause = "", index = 0 }: KeyErrorBody) {
    super(`${errorCode}: ${message} (${cause}) [${index}]`);
    this.code = errorCode;
  }
}
