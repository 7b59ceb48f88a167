/** /v2/auth/enable, /v2/auth/users and /v2/auth/roles. */
import { isDeepStrictEqual } from "node:util";
import { cleanPath } from "../../lib/text/path.ts";
import type { Passwords } from "../../server/index.ts";
import {
  type AdminAnswer,
  adminRoute,
  exactly,
  fromUtf8Bytes,
  HttpError,
  type JsonFields,
  ok,
  readJson,
} from "./admin-route.ts";
import type { AuthGuard } from "./auth-guard.ts";
import {
  allKeys,
  authError,
  changedPatterns,
  changedRoles,
  guest,
  type Names,
  newRole,
  type Patterns,
  root,
  type V2Role,
  type V2User,
  withRootRole,
} from "./auth-records.ts";
import type { AuthState, AuthStore } from "./auth-store.ts";
import type { V2Call, V2Context, V2Route } from "./types.ts";

/** The users or the roles. */
interface Collection {
  list(state: AuthState): object;
  get(state: AuthState, name: string): object;
  put(name: string, body: JsonFields): Promise<AdminAnswer>;
  remove(name: string): Promise<void>;
}

export function authRoutes(
  context: V2Context,
  store: AuthStore,
  guard: AuthGuard,
): Record<string, V2Route> {
  const changing = (change: (call: V2Call) => Promise<AdminAnswer>) =>
    guard.forRoot(async (call) => {
      const answer = await change(call);
      const { method, url } = call.request;
      context.logger.info("changed v2 authentication", { method, path: url?.split("?")[0] });
      return answer;
    });
  const empty = (): AdminAnswer => ({ status: 200 });
  const routeOf = ({ list, get, put, remove }: Collection): V2Route => {
    const all = adminRoute(context, {
      GET: guard.forRoot(async () => ok(list(await store.local()))),
    });
    const one = adminRoute(context, {
      GET: guard.forRoot(async (call) => ok(get(await store.local(), nameOf(call)))),
      PUT: changing(async (call) => put(nameOf(call), await readJson(call))),
      DELETE: changing((call) => remove(nameOf(call)).then(empty)),
    });
    return (call) => (cleanPath(call.path) === "" ? all(call) : one(call));
  };
  const switchRoute = adminRoute(context, {
    GET: guard.forAll(async () => ok({ enabled: (await store.local()).enabled })),
    PUT: changing(() => enable(store).then(empty)),
    DELETE: changing(() => disable(store).then(empty)),
  });
  return {
    "/v2/auth/enable": exactly(switchRoute),
    "/v2/auth/users": routeOf(userCollection(store, context.passwords)),
    "/v2/auth/roles": routeOf(roleCollection(store)),
  };
}

function nameOf({ path }: V2Call): string {
  const name = cleanPath(path).slice(1);
  if (name.includes("/")) throw new HttpError(400, "Invalid path");
  return fromUtf8Bytes(name);
}

async function enable(store: AuthStore): Promise<void> {
  const check = ({ enabled, users }: AuthState): true => {
    if (enabled) throw authError(409, "already enabled");
    if (!users.has(root)) throw authError(409, "No root user available, please create one");
    return true;
  };
  const state = await store.latest();
  check(state);
  if (!state.roles.has(guest)) {
    await store.change(
      `roles/${guest}`,
      ({ roles }) => roles.get(guest) ?? newRole(guest, allKeys),
    );
  }
  await store.change("enabled", check);
}

const disable = (store: AuthStore): Promise<void> =>
  store.change("enabled", ({ enabled }) => {
    if (!enabled) throw authError(409, "already disabled");
  });

function getUser({ users }: AuthState, name: string): V2User {
  const user = users.get(name);
  if (user === undefined) throw authError(404, `User ${name} does not exist.`);
  return user;
}

function getRole({ roles }: AuthState, name: string): V2Role {
  const role = roles.get(name);
  if (role === undefined) throw authError(404, `Role ${name} does not exist.`);
  return role;
}

function userJson(
  { user, roles: names }: V2User,
  find: (role: string) => V2Role | undefined,
): object {
  const roles = (names ?? []).flatMap((name) => find(name) ?? []);
  return roles.length === 0 ? { user } : { user, roles };
}

const userCollection = (store: AuthStore, passwords: Passwords): Collection => ({
  list: ({ users, roles }) => {
    const all = [...users.values()].map((user) => userJson(user, (name) => roles.get(name)));
    return { users: all.length === 0 ? null : all };
  },
  get: (state, name) => userJson(getUser(state, name), (role) => getRole(state, role)),
  put: (name, body) => putUser(store, passwords, name, body),
  remove: (name) =>
    store.change(`users/${name}`, ({ enabled, users }) => {
      if (enabled && name === root)
        throw authError(403, "Cannot delete root user while auth is enabled.");
      if (!users.has(name)) throw authError(404, `User ${name} does not exist`);
    }),
});

const hasAny = (...lists: Names[]): boolean => lists.some((list) => (list?.length ?? 0) > 0);

/** With `roles` it only creates, with `grant` or `revoke` it only updates, and otherwise it does either. */
async function putUser(
  store: AuthStore,
  passwords: Passwords,
  name: string,
  body: JsonFields,
): Promise<AdminAnswer> {
  const password = body.string("password");
  const roles = body.strings("roles");
  const change = { grant: body.strings("grant"), revoke: body.strings("revoke") };
  const changesRoles = hasAny(change.grant, change.revoke);
  if (body.string("user") !== name)
    throw new HttpError(400, "User JSON name does not match the name in the URL");
  if (changesRoles && hasAny(roles))
    throw new HttpError(400, "User JSON contains both roles and grant/revoke");
  if (passwords.isTooLong(password)) throw authError(400, "The password is longer than 72 bytes.");
  const hash = password === "" ? undefined : await passwords.hash(password);

  const create = ({ users }: AuthState): V2User => {
    if (hash === undefined)
      throw authError(400, `Cannot create user ${name} with an empty password`);
    if (users.has(name)) throw authError(409, `User ${name} already exists.`);
    return withRootRole({ user: name, passwordHash: hash, roles });
  };
  const update = (old: V2User): V2User => {
    const user = {
      ...old,
      passwordHash: hash ?? old.passwordHash,
      roles: changedRoles(old, change),
    };
    if (!isDeepStrictEqual(user, old)) return user;
    throw authError(400, "User not updated. Use grant/revoke/password to update the user.");
  };
  let existed = false;
  const user = await store.change(`users/${name}`, (state) => {
    existed = state.users.has(name);
    return changesRoles || (existed && !hasAny(roles))
      ? update(getUser(state, name))
      : create(state);
  });
  // etcd answers 200, not 201, when it creates a user with roles.
  return { status: existed || hasAny(roles) ? 200 : 201, json: { user: name, roles: user.roles } };
}

function refuseRootRole(name: string): void {
  if (name === root) throw authError(403, "Cannot modify role root: is root role.");
}

const roleCollection = (store: AuthStore): Collection => ({
  list: ({ roles }) => ({ roles: [...roles.keys()].sort().map((name) => roles.get(name)) }),
  get: getRole,
  put: (name, body) => putRole(store, name, body),
  remove: (name) =>
    store.change(`roles/${name}`, ({ roles }) => {
      refuseRootRole(name);
      if (!roles.has(name)) throw authError(404, `Role ${name} doesn't exist.`);
    }),
});

function patternsOf(body: JsonFields, field: string): Patterns {
  const kv = body.object(field).object("kv");
  return { read: kv.strings("read"), write: kv.strings("write") };
}

/** With `grant` or `revoke` it updates, and otherwise it creates. */
async function putRole(store: AuthStore, name: string, body: JsonFields): Promise<AdminAnswer> {
  const patterns = patternsOf(body, "permissions");
  const grant = patternsOf(body, "grant");
  const revoke = patternsOf(body, "revoke");
  const isUpdate = hasAny(grant.read, grant.write, revoke.read, revoke.write);
  if (body.string("role") !== name)
    throw new HttpError(400, "Role JSON name does not match the name in the URL");
  if (isUpdate && hasAny(patterns.read, patterns.write)) {
    throw new HttpError(400, "Role JSON contains both permissions and grant/revoke");
  }
  refuseRootRole(name);

  const create = ({ roles }: AuthState): V2Role => {
    if (roles.has(name)) throw authError(409, `Role ${name} already exists.`);
    return newRole(name, patterns);
  };
  const update = (state: AuthState): V2Role => {
    const old = getRole(state, name);
    const role = newRole(name, changedPatterns(old.permissions.kv, { grant, revoke }));
    if (!isDeepStrictEqual(role, old)) return role;
    throw authError(400, "Role not updated. Use grant/revoke to update the role.");
  };
  const json = await store.change(`roles/${name}`, isUpdate ? update : create);
  return { status: isUpdate ? 200 : 201, json };
}
