// flush DELAY-FILE PROGRAM [ARGUMENT ...]
// Becomes the program. A seccomp filter hands every fsync and fdatasync of it and its descendants to a second process,
// which reports success after the delay. See seccomp_unotify(2).
#include "delay.h"
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/syscall.h>

#define CAPACITY 1024

static struct {
    int64_t due;
    uint64_t id;
} calls[CAPACITY];

static int waiting;

// Returns when the next call is due.
static int64_t complete_due(int notifications)
{
    int64_t next = NEVER;
    for (int i = waiting - 1; i >= 0; i--) {
        if (calls[i].due <= clock_ns()) {
            struct seccomp_notif_resp success = {.id = calls[i].id};
            ioctl(notifications, SECCOMP_IOCTL_NOTIF_SEND, &success);
            calls[i] = calls[--waiting];
        } else if (calls[i].due < next) {
            next = calls[i].due;
        }
    }
    return next;
}

// Runs until the last process with the filter has ended, which may be a daemon that the program left behind.
static void supervise(int notifications, const volatile int64_t *delay)
{
    struct pollfd file = {notifications};
    while (!(file.revents & (POLLHUP | POLLNVAL))) {
        int64_t next = complete_due(notifications);
        file.events = waiting < CAPACITY ? POLLIN : 0;
        poll_until(&file, 1, next);
        struct seccomp_notif notification = {0};
        if ((file.revents & POLLIN) && ioctl(notifications, SECCOMP_IOCTL_NOTIF_RECV, &notification) == 0) {
            calls[waiting].due = clock_ns() + *delay;
            calls[waiting++].id = notification.id;
        }
    }
}

static int install_filter(void)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};

    // As in a real flush, only a fatal signal ends the wait.
    int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    checked(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), "PR_SET_NO_NEW_PRIVS");
    return checked(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter), "seccomp");
}

int main(int argc, char **argv)
{
    if (argc < 3)
        return 2;

    const volatile int64_t *delay = map_delay(argv[1]);

    // The supervisor must not inherit the filter, so it starts first and gets the descriptor in a message.
    int channel[2], notifications;
    checked(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, channel), "socketpair");
    union { struct cmsghdr header; char all[CMSG_SPACE(sizeof(int))]; } rights = {
        .header = {.cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    char byte = 0;
    struct iovec body = {&byte, 1};
    struct msghdr message = {
        .msg_iov = &body, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof rights};
    if (checked(fork(), "fork") == 0) {
        close(channel[0]);
        if (recvmsg(channel[1], &message, 0) != 1)
            return 1;

        memcpy(&notifications, CMSG_DATA(&rights.header), sizeof notifications);
        for (int file = STDIN_FILENO; file <= STDERR_FILENO; file++)
            close(file);
        setpgid(0, 0);
        wake_on_time();
        supervise(notifications, delay);
        return 0;
    }

    notifications = install_filter();
    memcpy(CMSG_DATA(&rights.header), &notifications, sizeof notifications);
    checked(sendmsg(channel[0], &message, 0), "sendmsg");
    return checked(execvp(argv[2], argv + 2), argv[2]);
}
