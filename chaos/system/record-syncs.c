// Preloaded into Redis and its scripts. Each sync takes as long as on a real disk, and then notes how much of the file is safe.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SYNC_MICROSECONDS 5000

static int recorded(long call, int fd) {
  struct stat file;
  if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode)) return syscall(call, fd);
  usleep(SYNC_MICROSECONDS);
  if (syscall(call, fd) != 0) return -1;
  char path[4096];
  snprintf(path, sizeof path, "%s/%ju-%ju", getenv("CHAOS_SYNCS"), (uintmax_t)file.st_dev, (uintmax_t)file.st_ino);
  // Appended, because two processes can sync one file.
  int record = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
  dprintf(record, "%jd\n", (intmax_t)file.st_size);
  close(record);
  return 0;
}

int fsync(int fd) { return recorded(SYS_fsync, fd); }
int fdatasync(int fd) { return recorded(SYS_fdatasync, fd); }
