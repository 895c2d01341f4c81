#include "server/admin/metrics/top_k.h"

/* Drops the maximum, and sifts [number] down from its place. */
static void replace_root(struct top_k *top_k, uint64_t number)
{
    uint64_t *heap = top_k->numbers;
    int32_t at = 0;
    while (2 * at + 1 < top_k->count) {
        int32_t child = 2 * at + 1;
        if (child + 1 < top_k->count && heap[child] < heap[child + 1]) {
            child++;
        }
        if (heap[child] <= number) {
            break;
        }
        heap[at] = heap[child];
        at = child;
    }
    heap[at] = number;
}

/* Appends [number], and sifts it up. */
static void push(struct top_k *top_k, uint64_t number)
{
    uint64_t *heap = top_k->numbers;
    int32_t at = top_k->count++;
    while (at > 0) {
        int32_t parent = (at - 1) / 2;
        if (heap[parent] >= number) {
            break;
        }
        heap[at] = heap[parent];
        at = parent;
    }
    heap[at] = number;
}

void top_k_offer(struct top_k *top_k, uint64_t number)
{
    if (top_k->count < top_k->cap) {
        push(top_k, number);
    } else if (top_k->cap > 0 && number < top_k->numbers[0]) {
        replace_root(top_k, number);
    }
}

void top_k_pop(struct top_k *top_k)
{
    uint64_t highest = top_k->numbers[0];
    top_k->count--;
    replace_root(top_k, top_k->numbers[top_k->count]);
    top_k->numbers[top_k->count] = highest;
}
