package breadth

import (
	"cmp"
	"context"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	password      = "bench"
	appUser       = "app"
	rightsPerRole = 5
	readWrite     = clientv3.PermissionType(clientv3.PermReadWrite)
)

func roleName(role int) string { return fmt.Sprint("role", role) }

func permittedPrefix(role, right int) string { return fmt.Sprintf("/tenant/%d/%d/", role, right) }

// addRoles adds Size roles, and gives each to the user.
func (s *Stage) addRoles(ctx context.Context) error {
	return each(s.Size, requestsAtOnce, func(i int) error {
		err := errorOf(s.RoleAdd(ctx, roleName(i)))
		for right := 0; right < rightsPerRole && err == nil; right++ {
			prefix := permittedPrefix(i, right)
			err = errorOf(s.RoleGrantPermission(ctx, roleName(i), prefix, clientv3.GetPrefixRangeEnd(prefix), readWrite))
		}
		return cmp.Or(err, errorOf(s.UserGrantRole(ctx, appUser, roleName(i))))
	})
}

func (s *Stage) deleteRoles(ctx context.Context) error {
	return each(s.Size, requestsAtOnce, func(i int) error { return errorOf(s.RoleDelete(ctx, roleName(i))) })
}

// addUser adds one that lasts until the clean-up.
func (s *Stage) addUser(ctx context.Context, name string) error {
	s.later(func(ctx context.Context) error { return errorOf(s.UserDelete(ctx, name)) })
	return errorOf(s.UserAdd(ctx, name, password))
}

func addAndDeleteRoles(ctx context.Context, s *Stage) (run, error) {
	return func(ctx context.Context) error {
		if err := s.addRoles(ctx); err != nil {
			return err
		}
		user, err := s.UserGet(ctx, appUser)
		if err != nil {
			return err
		}
		return cmp.Or(expect("roles", len(user.Roles), s.Size), s.deleteRoles(ctx))
	}, s.addUser(ctx, appUser)
}

// logins are clients of a store that has auth enabled. The key exists, and app's last role permits it.
type logins struct {
	root, app *clientv3.Client
	key       string
}

func withRoles(request func(ctx context.Context, l logins) error) prepare {
	return func(ctx context.Context, s *Stage) (run, error) {
		l := logins{key: permittedPrefix(s.Size-1, 0)}
		s.later(s.deleteRoles)
		err := cmp.Or(
			s.addUser(ctx, "root"),
			errorOf(s.UserGrantRole(ctx, "root", "root")),
			s.addUser(ctx, appUser),
			s.addRoles(ctx),
			errorOf(s.Put(ctx, l.key, "")),
			errorOf(s.AuthEnable(ctx)),
		)
		if err == nil {
			l.root, err = s.dial("root", password)
		}
		if err == nil {
			l.app, err = s.dial(appUser, password)
		}
		if err != nil {
			return nil, err
		}
		s.later(func(ctx context.Context) error { return errorOf(l.root.AuthDisable(ctx)) })
		refusal := errorOf(l.app.Get(ctx, "/forbidden"))
		return func(ctx context.Context) error { return request(ctx, l) },
			expect("a get without the right", refusal, rpctypes.ErrPermissionDenied)
	}
}

func login(ctx context.Context, l logins) error {
	r, err := l.app.Authenticate(ctx, appUser, password)
	if err != nil {
		return err
	}
	return expect("there is a token", r.Token != "", true)
}

func permittedPut(ctx context.Context, l logins) error { return errorOf(l.app.Put(ctx, l.key, "")) }

func permittedGet(ctx context.Context, l logins) error {
	r, err := l.app.Get(ctx, l.key, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	return expect("keys", len(r.Kvs), 1)
}

func changeRoleAndGet(ctx context.Context, l logins) error {
	return cmp.Or(errorOf(l.root.RoleGrantPermission(ctx, roleName(0), "/granted", "", readWrite)), permittedGet(ctx, l))
}
