// The start of a single-file program. It runs the Node that build.ts appended to this file, with the
// appended C and C++ libraries. The file that Node's --build-sea makes is not enough:
//
// - Node needs libatomic before it runs any JavaScript, and a minimal Debian lacks it. RocksDB needs
//   glibc 2.34 and the libstdc++ of GCC 12.
// - Node resets an ignored SIGHUP when it starts, so `nohup etcd` would not survive a logout.
// - glibc reads the settings that reduce a member's memory use only when the process starts.
//
// The file's layout:
//
//   launcher | Node | dynamic linker | libraries... | one `struct part` for each | number of parts
//
// execve() cannot start a part of a file, so this program does the same work: it maps Node and the
// dynamic linker, builds the initial stack, and jumps to the linker.

#define _GNU_SOURCE
#include <elf.h>
#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <unistd.h>

struct part { uint64_t offset, size; };
struct mapped { uint64_t base, entry, headers, header_count; };
enum { NODE, LINKER, FIRST_LIBRARY, PARTS_MAX = 32 };

static const char damaged[] = "the program file is incomplete or was stripped: copy it again";
static int self;

static void read_at(void *into, size_t size, off_t offset) {
  if (pread(self, into, size, offset) != (ssize_t)size) errx(1, damaged);
}

static size_t read_parts(struct part *parts) {
  uint64_t count;
  off_t end = lseek(self, 0, SEEK_END) - sizeof count;
  read_at(&count, sizeof count, end);
  if (count <= FIRST_LIBRARY || count > PARTS_MAX) errx(1, damaged);
  uint64_t table = end - count * sizeof *parts;
  read_at(parts, count * sizeof *parts, table);
  if (parts[count - 1].offset + parts[count - 1].size != table) errx(1, damaged);
  return count;
}

static char *map(char *address, size_t size, int protection, int fd, off_t offset) {
  int flags = MAP_PRIVATE | (address ? MAP_FIXED : 0) | (fd < 0 ? MAP_ANONYMOUS : 0);
  char *result = mmap(address, size, protection, flags, fd, offset);
  if (result == MAP_FAILED) err(1, "cannot map the program into memory");
  return result;
}

static void map_segment(char *base, const Elf64_Phdr *segment, off_t part_offset) {
  uint64_t page = getpagesize(), lead = segment->p_vaddr % page;
  char *start = base + segment->p_vaddr - lead;
  int protection = (segment->p_flags & PF_R ? PROT_READ : 0) |
                   (segment->p_flags & PF_W ? PROT_WRITE : 0) |
                   (segment->p_flags & PF_X ? PROT_EXEC : 0);
  uint64_t from_file = lead + segment->p_filesz;
  // A segment may be longer in memory than in the file. The rest must read as zeros.
  map(start, lead + segment->p_memsz, protection, -1, 0);
  if (segment->p_filesz == 0) return;
  map(start, from_file, protection, self, part_offset + segment->p_offset - lead);
  if (segment->p_memsz > segment->p_filesz) memset(start + from_file, 0, -from_file % page);
}

// Maps a position-independent ELF file at an address that the kernel chooses.
static struct mapped map_elf(struct part part) {
  Elf64_Ehdr header;
  read_at(&header, sizeof header, part.offset);
  if (memcmp(header.e_ident, ELFMAG, SELFMAG) != 0) errx(1, damaged);
  Elf64_Phdr segments[header.e_phnum], *end = segments + header.e_phnum;
  read_at(segments, sizeof segments, part.offset + header.e_phoff);

  uint64_t size = 0, headers = 0;
  for (Elf64_Phdr *it = segments; it < end; it++) {
    if (it->p_type == PT_PHDR) headers = it->p_vaddr;
    if (it->p_type == PT_LOAD && it->p_vaddr + it->p_memsz > size) size = it->p_vaddr + it->p_memsz;
  }
  char *memory = map(NULL, size, PROT_NONE, -1, 0);
  for (Elf64_Phdr *it = segments; it < end; it++) {
    if (it->p_type == PT_LOAD) map_segment(memory, it, part.offset);
  }
  uint64_t base = (uint64_t)memory;
  return (struct mapped){base, base + header.e_entry, base + headers, header.e_phnum};
}

static int create_memory_file(void) {
  int created = memfd_create("library", 0);
  if (created < 0) err(1, "memfd_create");
  // If the caller closed a standard stream, this file must not take its number.
  int fd = fcntl(created, F_DUPFD_CLOEXEC, 3);
  if (fd < 0) err(1, "cannot open a library");
  close(created);
  return fd;
}

static int copy_to_memory_file(struct part part) {
  int fd = create_memory_file();
  off_t at = part.offset, end = at + part.size;
  while (at < end) {
    if (sendfile(fd, self, &at, end - at) <= 0) err(1, "cannot copy a library into memory");
  }
  return fd;
}

// The linker does not search the machine for a library that is preloaded.
// runtime.ts restores the caller's LD_PRELOAD for child processes.
static void preload_libraries(const struct part *parts, size_t count) {
  char paths[PARTS_MAX * 32], *end = paths;
  for (size_t i = FIRST_LIBRARY; i < count; i++) {
    end += sprintf(end, "/proc/self/fd/%d ", copy_to_memory_file(parts[i]));
  }
  const char *callers = getenv("LD_PRELOAD");
  if (callers) setenv("QUOIN_LD_PRELOAD", callers, 1);
  setenv("LD_PRELOAD", paths, 1);
}

// runtime.ts loads each addon from a file in memory, which koffi creates. Only koffi's own comes from here.
static void create_file_for_koffi(void) {
  char number[16];
  sprintf(number, "%d", create_memory_file());
  setenv("QUOIN_KOFFI_FD", number, 1);
}

// Whether this is `quoin COMMAND`. Flags and a path come first if quoin starts itself: see self-start.ts.
static int is_command(char **argv, const char *command) {
  if (strcmp(PROGRAM, "quoin") != 0 || !*argv++) return 0;
  while (*argv && (**argv == '-' || **argv == '/')) argv++;
  return *argv && strcmp(*argv, command) == 0;
}

// Only the server and the operator need a large young generation.
// build.ts gives this flag to the other programs. runtime.ts restores the caller's NODE_OPTIONS.
static void limit_young_heap(char **argv) {
  char *callers = getenv("NODE_OPTIONS"), *options;
  if (callers) setenv("QUOIN_NODE_OPTIONS", callers, 1);
  if (strcmp(PROGRAM, "quoin") != 0 || is_command(argv, "server") || is_command(argv, "operator")) return;
  if (asprintf(&options, "--max-semi-space-size=4 %s", callers ? callers : "") < 0) err(1, "asprintf");
  setenv("NODE_OPTIONS", options, 1);
}

// The same settings as in bin/quoin, which gives the reasons.
static void set_environment(char **argv) {
  limit_young_heap(argv);
  struct sigaction hangup;
  sigaction(SIGHUP, NULL, &hangup);
  if (hangup.sa_handler == SIG_IGN) setenv("QUOIN_HANGUP_IGNORED", "1", 1);
  if (strcmp(PROGRAM, "etcdctl") == 0 || is_command(argv, "ctl")) return;
  setenv("UV_THREADPOOL_SIZE", "32", 0);
  setenv("MALLOC_ARENA_MAX", "2", 0);
  setenv("MALLOC_MMAP_THRESHOLD_", "131072", 0);
  setenv("MALLOC_TRIM_THRESHOLD_", "131072", 0);
}

// The number of entries, including the final NULL.
static size_t length_of(char **list) {
  size_t length = 0;
  while (list[length++]) continue;
  return length;
}

// The initial stack holds argc, argv, the environment and the auxiliary vector: see getauxval(3).
static void start(char **argv, const Elf64_auxv_t *auxv, struct mapped node, struct mapped linker) {
  size_t arguments = length_of(argv), variables = length_of(environ), pairs = 0;
  while (auxv[pairs++].a_type != AT_NULL) continue;
  _Alignas(16) uint64_t stack[1 + arguments + variables + 2 * pairs];
  stack[0] = arguments - 1;
  memcpy(stack + 1, argv, arguments * sizeof *argv);
  memcpy(stack + 1 + arguments, environ, variables * sizeof *environ);
  uint64_t *pair = memcpy(stack + 1 + arguments + variables, auxv, pairs * sizeof *auxv);
  for (; pair[0] != AT_NULL; pair += 2) {
    if (pair[0] == AT_PHDR) pair[1] = node.headers;
    if (pair[0] == AT_PHNUM) pair[1] = node.header_count;
    if (pair[0] == AT_ENTRY) pair[1] = node.entry;
    if (pair[0] == AT_BASE) pair[1] = linker.base;
    // In this mode the linker ignores LD_PRELOAD and would load the machine's libraries.
    if (pair[0] == AT_SECURE && pair[1]) errx(1, "cannot run with setuid, setgid or file capabilities");
  }
#ifdef __x86_64__
  __asm__ volatile("mov %0, %%rsp; jmp *%1" : : "r"(stack), "r"(linker.entry) : "memory");
#else
  __asm__ volatile("mov sp, %0; br %1" : : "r"(stack), "r"(linker.entry) : "memory");
#endif
}

int main(int argc, char **argv) {
  char **initial_environment = argv + argc + 1;
  const Elf64_auxv_t *auxv = (void *)(initial_environment + length_of(initial_environment));
  self = open("/proc/self/exe", O_RDONLY);
  if (self < 0) err(1, "cannot read /proc/self/exe");
  struct part parts[PARTS_MAX];
  preload_libraries(parts, read_parts(parts));
  create_file_for_koffi();
  set_environment(argv);
  struct mapped node = map_elf(parts[NODE]), linker = map_elf(parts[LINKER]);
  close(self);
  start(argv, auxv, node, linker);
}
