// link DELAY-FILE TUN INTERFACE
// Holds each IPv4 packet that is routed to the TUN device, and then sends it through the interface.
// It prints a line when the device exists, and ends when its input closes.
#include "delay.h"
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ip.h>

#define CAPACITY 65536

static struct {
    int64_t due;
    size_t bytes;
    struct ip *packet;
} ring[CAPACITY];

static uint64_t received, sent;

static void receive_one(int tun, int64_t delay)
{
    static union { struct ip header; char all[IP_MAXPACKET]; } buffer;
    ssize_t bytes = read(tun, &buffer, sizeof buffer);
    if (bytes <= 0 || buffer.header.ip_v != IPVERSION || received - sent == CAPACITY)
        return;

    size_t slot = received++ % CAPACITY;
    ring[slot].due = clock_ns() + delay;
    ring[slot].bytes = bytes;
    ring[slot].packet = memcpy(malloc(bytes), &buffer, bytes);
}

// Returns when the next packet is due. One that cannot be sent is lost, as on a real link.
static int64_t send_due(int wire)
{
    for (; sent < received; sent++) {
        size_t slot = sent % CAPACITY;
        if (ring[slot].due > clock_ns())
            return ring[slot].due;

        struct sockaddr_in peer = {.sin_family = AF_INET, .sin_addr = ring[slot].packet->ip_dst};
        sendto(wire, ring[slot].packet, ring[slot].bytes, MSG_DONTWAIT, (struct sockaddr *)&peer, sizeof peer);
        free(ring[slot].packet);
    }
    return NEVER;
}

int main(int argc, char **argv)
{
    if (argc != 4)
        return 2;

    const volatile int64_t *delay = map_delay(argv[1]);
    struct ifreq device = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    strncpy(device.ifr_name, argv[2], IFNAMSIZ - 1);
    int tun = checked(open("/dev/net/tun", O_RDWR | O_NONBLOCK), "/dev/net/tun");
    checked(ioctl(tun, TUNSETIFF, &device), "TUNSETIFF");

    // Packets for a peer that is cut off wait in this buffer for ARP, and must leave room for the others.
    int buffer_bytes = 16 << 20;
    int wire = checked(socket(AF_INET, SOCK_RAW, IPPROTO_RAW), "socket");
    checked(setsockopt(wire, SOL_SOCKET, SO_SNDBUFFORCE, &buffer_bytes, sizeof buffer_bytes), "SO_SNDBUFFORCE");
    checked(setsockopt(wire, SOL_SOCKET, SO_BINDTODEVICE, argv[3], strlen(argv[3])), "SO_BINDTODEVICE");
    wake_on_time();
    dprintf(STDOUT_FILENO, "ready\n");

    struct pollfd files[] = {{STDIN_FILENO, POLLIN}, {tun, POLLIN}};
    while (!files[0].revents) {
        poll_until(files, 2, send_due(wire));
        if (files[1].revents & POLLIN)
            receive_one(tun, *delay);
    }
    return 0;
}
