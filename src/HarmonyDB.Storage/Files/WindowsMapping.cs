using System.IO.MemoryMappedFiles;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>A view made by .NET, for Windows.</summary>
internal sealed unsafe class WindowsMapping : IDiskMapping
{
    private readonly MemoryMappedFile _file;
    private readonly MemoryMappedViewAccessor _view;
    private byte* _pointer;

    public WindowsMapping(SafeFileHandle handle, long lengthBytes)
    {
        const MemoryMappedFileAccess access = MemoryMappedFileAccess.Read;
        _file = MemoryMappedFile.CreateFromFile(
            handle, mapName: null, capacity: 0, access, HandleInheritability.None, leaveOpen: true);
        try
        {
            _view = _file.CreateViewAccessor(0, lengthBytes, access);
        }
        catch
        {
            // It would keep the file from being deleted or truncated.
            _file.Dispose();
            throw;
        }

        // The pointer counts as a reference of the view's SafeHandle, so nothing but Dispose can unmap it.
        _view.SafeMemoryMappedViewHandle.AcquirePointer(ref _pointer);
        _pointer += _view.PointerOffset;
        LengthBytes = lengthBytes;
    }

    public byte* Pointer
    {
        get
        {
            ObjectDisposedException.ThrowIf(_pointer == null, this);
            return _pointer;
        }
    }

    public long LengthBytes { get; }

    public bool TryFetch(long offset, long lengthBytes) => true;

    public void Dispose()
    {
        if (_pointer != null)
        {
            _pointer = null;
            _view.SafeMemoryMappedViewHandle.ReleasePointer();
            _view.Dispose();
            _file.Dispose();
        }
    }
}
