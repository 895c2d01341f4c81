# fish completion for rosterctl, which computes the candidates itself.
function __rosterctl_complete
    set -l words (commandline -opc)
    set -l last (commandline -ct)
    $words[1] __complete $words[2..] "$last" 2>/dev/null | string match '*'
    or __fish_complete_path "$last"
end
complete -c rosterctl -f -a '(__rosterctl_complete)'
