package main

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

var dataFolder = flag.String("data", "", "count the bytes that reach the device of this folder")

// usage is what processes and their threads have spent so far; children are not counted.
type usage struct {
	cpu       time.Duration
	own       time.Duration // of this process
	rss, peak int64         // bytes
	wrote     int64         // bytes that reached the device, from any process
	// of all processors since boot, in ticks: passed, and given by the hypervisor to other machines
	ticks, stolen int64
}

// usage sums over the servers.
func (b *bench) usage() usage {
	sum := usage{wrote: deviceBytes(*dataFolder)}
	var own syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &own) == nil {
		sum.own = time.Duration(own.Utime.Nano() + own.Stime.Nano())
	}
	sum.ticks, sum.stolen = processorTicks()
	for _, pid := range b.pids {
		u := usageOfOne(pid)
		sum.cpu += u.cpu
		sum.rss += u.rss
		sum.peak += u.peak
	}
	return sum
}

// processorTicks reads the first line of /proc/stat (proc_stat(5)); zeros where there is none.
func processorTicks() (all, stolen int64) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, 0
	}
	line, _, _ := strings.Cut(string(text), "\n")
	// Guest time follows the eighth number. User time already includes it.
	for i, f := range strings.Fields(line)[1:9] {
		n, _ := strconv.ParseInt(f, 10, 64)
		all += n
		if i == 7 {
			stolen = n
		}
	}
	return all, stolen
}

// deviceBytes is zero if the folder is on no block device. A process's own count, in /proc/PID/io,
// would include files that are deleted before they are written.
func deviceBytes(folder string) int64 {
	var file unix.Stat_t
	if unix.Stat(folder, &file) != nil {
		return 0
	}
	stat, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(file.Dev), unix.Minor(file.Dev)))
	if err != nil {
		return 0
	}
	sectors, _ := strconv.ParseInt(strings.Fields(string(stat))[6], 10, 64)
	return 512 * sectors
}

// usageOfOne is zero when there is no such process.
func usageOfOne(pid int) usage {
	var u usage
	// The clock of clock_getcpuclockid(3) counts nanoseconds, and includes threads that have ended.
	var spent unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|2), &spent) != nil {
		return u
	}
	u.cpu = time.Duration(spent.Nano())
	status, err := os.Open(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return u
	}
	defer status.Close()
	for lines := bufio.NewScanner(status); lines.Scan(); {
		var kb int64
		if n, _ := fmt.Sscanf(lines.Text(), "VmRSS: %d kB", &kb); n == 1 {
			u.rss = kb << 10
		}
		if n, _ := fmt.Sscanf(lines.Text(), "VmHWM: %d kB", &kb); n == 1 {
			u.peak = kb << 10
		}
	}
	return u
}
