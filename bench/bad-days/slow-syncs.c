// slow-syncs DELAY COUNT PROGRAM...: becomes PROGRAM, whose syncs then wait before they begin.
// The size of the file DELAY is the wait in milliseconds. The file COUNT grows by a byte for each wait.
//
// Go does not call the C library, so a preloaded library cannot slow etcd. Instead, seccomp reports the
// system calls to a child process, which lets them continue. This needs Linux 5.19.

#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int listener;

struct held {
  __u64 id;
  off_t delay_ms;
};

static void release(__u64 id) {
  struct seccomp_notif_resp answer = {.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  // This fails if the caller was killed meanwhile.
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
}

static void *release_later(void *argument) {
  struct held *call = argument;
  usleep(1000 * call->delay_ms);
  release(call->id);
  free(call);
  return NULL;
}

// A write syncs if its descriptor has O_DSYNC, as that of Quoin's log has.
static int is_sync(const struct seccomp_notif *call) {
  if (call->data.nr == SYS_fsync || call->data.nr == SYS_fdatasync) return 1;
  char path[64];
  snprintf(path, sizeof path, "/proc/%u/fdinfo/%d", call->pid, (int)call->data.args[0]);
  FILE *info = fopen(path, "r");
  if (!info) return 0;
  unsigned flags;
  int found = fscanf(info, "pos: %*s flags: %o", &flags);
  fclose(info);
  return found == 1 && (flags & O_DSYNC);
}

static void supervise(int delay, int count) {
  for (;;) {
    struct seccomp_notif call = {0};
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) {
      if (errno == EINTR || errno == ENOENT) continue;
      err(1, "receiving a system call");
    }
    struct stat control;
    if (fstat(delay, &control) != 0 || control.st_size == 0 || !is_sync(&call)) {
      release(call.id);
      continue;
    }
    // Each of the program's threads has at most one call held, which bounds the threads here.
    struct held *held = malloc(sizeof *held);
    if (!held || write(count, ".", 1) != 1) err(1, "holding a sync");
    *held = (struct held){call.id, control.st_size};
    pthread_t thread;
    if (pthread_create(&thread, NULL, release_later, held) != 0) errx(1, "cannot start a thread");
    pthread_detach(thread);
  }
}

#define REPORT(number) \
  BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 1), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)

int main(int argc, char **argv) {
  if (argc < 4) errx(2, "usage: slow-syncs DELAY COUNT PROGRAM...");
  int delay = open(argv[1], O_RDONLY | O_CLOEXEC), count = open(argv[2], O_WRONLY | O_APPEND | O_CLOEXEC);
  if (delay < 0 || count < 0) err(1, "opening %s and %s", argv[1], argv[2]);
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      REPORT(SYS_fsync), REPORT(SYS_fdatasync), REPORT(SYS_pwrite64), REPORT(SYS_pwritev),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  // Without the second flag, each signal of Go's runtime would restart the wait.
  int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter);
  if (listener < 0) err(1, "seccomp");
  pid_t program = getpid(), child = fork();
  if (child < 0) err(1, "fork");
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() == program) supervise(delay, count);
    return 0;
  }
  execvp(argv[3], argv + 3);
  err(1, "%s", argv[3]);
}
